# Phases and their jobs. A job is a check, which counts as one test, or the tests of a project. Each has a log in .work/test.
# shellcheck shell=bash disable=SC2154 # tier and named are scripts/test's, lacks needs.sh's

logs=$PWD/.work/test
phases=() jobs_begun=0 phase_name='' phase_began=0
# The jobs that run, by process id.
declare -A job_name=() job_log=() job_began=() job_is_suite=() job_is_aside=()
# Exit codes of those that have ended, by name.
declare -A job_status=()

begin_run() {
  claim "$logs"
  rm -rf "$logs"
  mkdir -p "$logs"
  trap end_jobs EXIT
  trap 'exit 130' INT TERM
}

# Agents have process groups of their own, so what an interrupted run has started is known by a variable that it inherited.
end_jobs() {
  local signal
  # shellcheck disable=SC2046 # process ids
  kill $(jobs -p) 2>/dev/null || true
  for signal in TERM KILL; do
    [ ${#job_name[@]} -gt 0 ] || break
    # shellcheck disable=SC2016 # the inner shell's
    local end=(bash -c 'grep -lzxF "TEST_RUN=$0" /proc/[0-9]*/environ | cut -d/ -f3 | xargs -r kill "-$1"' "$logs:$$" "$signal")
    if [ "$(id -u)" != 0 ] && has root; then end=(sudo -n "${end[@]}"); fi
    "${end[@]}" 2>/dev/null || true
    sleep 1
  done
}

# phase [NAME]: ends the one before, when its jobs are done.
phase() {
  await_jobs
  [ -z "$phase_name" ] || phases+=("$((SECONDS - phase_began)) $phase_name")
  phase_name=${1:-} phase_began=$SECONDS
}

# job NAME COMMAND…
job() {
  local log
  jobs_begun=$((jobs_begun + 1))
  log=$logs/$(printf %02d $jobs_begun)-$(printf %s "${1,,}" | tr -cs '[:alnum:].' -).log
  TEST_RUN=$logs:$$ "${@:2}" >"$log" 2>&1 </dev/null &
  job_name[$!]=$1 job_log[$!]=$log job_began[$!]=$SECONDS
}

# suite PROJECT [FILTER [HOW]]: those of its tests that are of this tier, or have the given name, and have what they need.
suite() {
  local filter need
  case $tier in
    first) filter='(Tier=first|(Tier!=full&Tier!=long))' ;;
    full) filter='Tier!=long' ;;
    long) filter='Tier!=none' ;;
  esac
  [ -z "$named" ] || filter="FullyQualifiedName~$named"
  for need in "${!lacks[@]}"; do filter+="&Needs!=$need"; done
  job "tests/$1${3:+ $3}" run_suite "$(built "$1")" "$filter${2:+&$2}"
  job_is_suite[$!]=1
}

# suite_aside PROJECT: tests that only compute. They take the processor time that later phases leave while they wait.
# Only root can raise their priority again, so others keep enough of it to get on beside another program.
suite_aside() {
  TESTS_NICENESS=$(($(id -u) == 0 ? 19 : 10)) suite "$1"
  job_is_aside[$!]=1
}

# Gives what ran aside this script's priority, once it is all that is left. Each thread has its own.
hasten_aside() {
  local pid
  # shellcheck disable=SC2013 # process ids
  for pid in $(grep -lzxF "TEST_RUN=$logs:$$" /proc/[0-9]*/environ 2>/dev/null | cut -d/ -f3); do
    find "/proc/$pid/task" -mindepth 1 -maxdepth 1 -printf '%f\n' 2>/dev/null | xargs -r renice --priority "$(nice)" -p &>/dev/null || true
  done
}

run_suite() {
  local status=0
  if [ "$(id -u)" != 0 ] && has root; then
    scripts/test.d/run-tests "$1" "$2&Needs!=root" || status=$?
    with_root scripts/test.d/run-tests "$1" "$2&Needs=root" || status=$?
    return $status
  fi
  scripts/test.d/run-tests "$@"
}

# Judges each job as it ends, and says each minute what still runs. Jobs that run aside are not waited for.
await_jobs() {
  local pid status told=$SECONDS
  while [ ${#job_name[@]} -gt ${#job_is_aside[@]} ]; do
    sleep 0.2
    for pid in "${!job_name[@]}"; do
      if kill -0 "$pid" 2>/dev/null; then continue; fi
      status=0
      wait "$pid" || status=$?
      "judge_${job_is_suite[$pid]:+suite_}job" "${job_name[$pid]}" "${job_log[$pid]}" $status $((SECONDS - job_began[$pid]))
      job_status[${job_name[$pid]}]=$status
      unset "job_name[$pid]" "job_is_suite[$pid]" "job_is_aside[$pid]"
    done
    [ $((SECONDS - told)) -ge 60 ] || continue
    told=$SECONDS
    for pid in "${!job_name[@]}"; do
      say "running ${job_name[$pid]}${job_is_suite[$pid]:+: $(grep -cE '^  (Passed|Failed) ' "${job_log[$pid]}" || true) tests done}"
    done
  done
}

succeeded() { [ "${job_status[$1]:-}" = 0 ]; }

# publish [RID]: in folders of its own, so that it neither disturbs what runs beside it nor outdates the build. The build has
# analyzed the source already; the AOT compiler warns by itself.
publish() { RunAnalyzers=false CHEOPS_ARTIFACTS=$PWD/.work/publish scripts/publish "$@"; }

# use_published: waits for that job, and has the system tests run its executable.
use_published() {
  await_jobs
  succeeded "the executable is published" || end_run
  export CHEOPS_BIN=$PWD/out/cheops
}
