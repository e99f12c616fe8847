# scripts/test --filter NAME: builds only the projects that have such tests, without analyzers, and runs those tests.
# shellcheck shell=bash disable=SC2154 # named and only_plan are scripts/test's, job_log jobs.sh's, tests_run and failed report.sh's

declare -A part_with=([Unit]=unit [Simulation]=unit [Integration]=integration [System]=system)

# files_with PROJECT WORD: the files of tests that have it in a namespace, a class or a public method.
files_with() {
  grep -rliE --include='*.cs' --exclude-dir=bin --exclude-dir=obj \
    "^(namespace [A-Za-z.]*|public [a-z ]*class \w*| +public (async )?(void|Task) \w*)$2" "tests/$1" || true
}

# matching_files PROJECT: those that have the last part of NAME, if the project has each part.
matching_files() {
  local word files=''
  for word in ${named//./ }; do
    files=$(files_with "$1" "$word")
    [ -n "$files" ] || return 0
  done
  echo "$files"
}

run_filtered() {
  local project need files=() projects=() found
  [[ $named =~ ^[A-Za-z0-9_.]*[A-Za-z0-9_][A-Za-z0-9_.]*$ ]] ||
    die "--filter takes a part of a test's name, such as ScopeTests or Unit.Http, not '$named'"
  for project in Unit Simulation Integration System; do
    wants "${part_with[$project]}" || continue
    found=$(matching_files $project)
    [ -n "$found" ] || continue
    projects+=("$project")
    mapfile -t -O ${#files[@]} files <<<"$found"
  done
  [ ${#projects[@]} -gt 0 ] || die "no namespace, class or method of the tests has '$named' in its name"

  if [[ ${projects[*]} =~ Integration|System ]]; then want_packages nats-server python3 curl jq openssl procps; fi
  if [[ ${projects[*]} =~ System ]] && grep -q HangingDisk "${files[@]}"; then want_packages clang; fi
  if [[ ${projects[*]} =~ System ]] && grep -q FakeClock "${files[@]}"; then want_packages clang faketime; fi
  # shellcheck disable=SC2013 # names without spaces
  for need in $(sed -n 's/.*Trait("Needs", "\([a-z0-9-]*\)").*/\1/p' "${files[@]}" | sort -u); do want "$need"; done
  if full && [[ ${projects[*]} =~ System ]]; then want_packages "${aot_packages[@]}" faketime; fi
  tell_plan
  [ -z "$only_plan" ] || exit 0

  logs+=-filter
  begin_run
  phase "build"
  install_packages
  install_others
  for project in "${projects[@]}"; do
    dotnet build "tests/$project" -c Release -v quiet -nologo -p:RunAnalyzers=false >"$logs/build" 2>&1 ||
      { fail_job "tests/$project builds" "$logs/build" && end_run; }
  done
  await_jobs
  drop_what_was_not_set_up

  CHEOPS_BIN=$(built agent)
  if full && [[ ${projects[*]} =~ System ]]; then
    job "the executable is published" publish
    use_published
  fi
  export CHEOPS_BIN

  phase "tests"
  for project in "${projects[@]}"; do
    suite "$project"
    await_jobs
  done
  [ $((tests_run + failed)) != 0 ] || fail_job "no test with '$named' in its name has run" "${job_log[$!]}"
  end_run
}
