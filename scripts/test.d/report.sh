# What jobs came to, and the end of a run: times, what was left out, failures, and the last line.
# shellcheck shell=bash disable=SC2154 # logs and phases are jobs.sh's, tier, only, named and seed scripts/test's, lacks needs.sh's

passed=0 failed=0 tests_run=0

# judge_job NAME LOG STATUS SECONDS
judge_job() {
  if [ "$3" = 0 ]; then
    passed=$((passed + 1))
    say "ok      $1 ($4 s)"
  else
    fail_job "$1 ($4 s)" "$2"
  fi
}

# fail_job WHAT LOG
fail_job() {
  failed=$((failed + 1))
  say "FAILED  $1"
  tail -60 "$2" | cut -c1-1000 | sed 's/^/        /'
  echo "Failed $1; see ${2#"$PWD/"}" >>"$logs/failed"
  { echo "  Failed $1" && tail -15 "$2"; } >>"$logs/why"
}

# count WHAT LOG: how many tests the summaries in a suite's log name so.
count() { awk -v what="$1:" '/^ +[A-Za-z]+: [0-9]+$/ && $1 == what { sum += $2 } END { print sum + 0 }' "$2"; }

# judge_suite_job NAME LOG STATUS SECONDS
judge_suite_job() {
  local name=$1 log=$2 good bad skipped
  good=$(count Passed "$log") bad=$(count Failed "$log") skipped=$(count Skipped "$log")
  passed=$((passed + good)) failed=$((failed + bad)) tests_run=$((tests_run + good + bad))
  if [ "$bad" != 0 ]; then
    say "FAILED  $name: $bad of $((good + bad)) tests ($4 s)"
    # Where a test failed is told however long its message is.
    awk '/^  Failed [^ ]/ { left = 60 } /^  Stack Trace:/ && within { left = 20 } /^  Failed [^ ]/ { within = 1 }
         /^(  Passed |\[xUnit|Test Run )/ { left = within = 0 } left-- > 0' "$log" | cut -c1-1000
    awk -v log_="${log#"$PWD/"}" '/^  Failed [^ ]/ { print substr($0, 3) "; see " log_ }' "$log" >>"$logs/failed"
    awk '/^  Failed [^ ]/ { left = 16 } /^  (Passed |Stack Trace:)/ { left = 0 } left-- > 0' "$log" >>"$logs/why"
  elif [ "$skipped" != 0 ]; then
    fail_job "$name: $skipped skipped; no test may be" "$log"
  elif [ "$3" != 0 ]; then
    fail_job "$name ended with $3" "$log"
  elif [ "$good" = 0 ]; then
    # A name may fit a helper in one project, and tests in another.
    [ -n "$named" ] || fail_job "$name ran no test" "$log"
  else
    say "ok      $name: $good tests ($4 s)"
  fi
}

# The runner writes a test's time as [< 1 ms], [12 ms], [3 s], [1 m 5 s] or [1 h 2 m].
slowest_tests() {
  find "$logs" -maxdepth 1 -name '*.log' -exec cat {} + | awk '
    /^  (Passed|Failed) .* \[[0-9][0-9 hms]*\]$/ {
      at = match($0, / \[[0-9][0-9 hms]*\]$/)
      words = split(substr($0, at + 2, RLENGTH - 3), time, " ")
      seconds = 0
      for (i = 1; i < words; i += 2) seconds += time[i] * (time[i + 1] == "h" ? 3600 : time[i + 1] == "m" ? 60 : time[i + 1] == "s" ? 1 : 0.001)
      name = substr($0, 10, at - 10)
      sub(/^Cheops\.Tests\./, "", name)
      printf "%7.1f s  %.170s\n", seconds, name
    }' | LC_ALL=C sort -rn | sed -n 1,10p
}

# Each run adds its phases to a file that outlives the logs, so that a slower run can be compared with earlier ones.
keep_phases() {
  local one run
  run=$(printf '%(%F %T)T\t%s\t%s' -1 "$(git rev-parse --short HEAD 2>/dev/null || echo -)" "$tier$only")
  for one in "${phases[@]}" "$SECONDS in all"; do printf '%s\t%s\t%s\n' "$run" "${one#* }" "${one%% *}"; done >>.work/phases.tsv
}

end_run() {
  local one slowest
  await_jobs
  if [ ${#job_is_aside[@]} != 0 ]; then
    phase "the rest of what ran aside"
    hasten_aside
  fi
  job_is_aside=()
  phase
  keep_phases
  echo "Phases:"
  for one in "${phases[@]}" "$SECONDS in all"; do printf '%7d s  %s\n' "${one%% *}" "${one#* }"; done
  slowest=$(slowest_tests)
  [ -z "$slowest" ] || printf 'Slowest tests:\n%s\n' "$slowest"

  tell_left_out
  [ ${#lacks[@]} != 0 ] || [ -n "$named" ] || echo "Nothing of the $tier tier$only was left out."
  if [ "${LEFT_OUT:-}" = fails ]; then
    for one in "${!lacks[@]}"; do
      # A clone does not have the executables of earlier releases. Whoever names their folder wants them tested.
      if [ "$one" = releases ] && [ -z "${RELEASES_DIR:-}" ] && ! long; then continue; fi
      echo "Failed ${tests_of[$one]}: left out, and LEFT_OUT=fails" >>"$logs/failed"
      failed=$((failed + 1))
    done
  fi
  case ${named:+named}$tier in
    first) echo "scripts/test --full adds the native executable, Kubernetes, OpenStack, the package and earlier releases." ;;
    full) echo "scripts/test --long adds soak, fresh worlds, fuzzing, planted faults, arm64, the image, and boots and upgrades under systemd." ;;
    long) echo "CHEOPS_TEST_SEED=$seed repeats this run's choices. docs/internals/testing.md says how to keep a seed that failed." ;;
  esac

  # Once more at the end, where people look first, and which is all that some keep of a long log.
  if [ -s "$logs/why" ]; then printf '%.8000s\n' "$(cut -c1-1000 "$logs/why")"; fi
  if [ -s "$logs/failed" ]; then cut -c1-400 "$logs/failed"; fi
  printf '%d passed, %d failed\n' "$passed" "$failed"
  exit $((failed != 0 || passed == 0))
}
