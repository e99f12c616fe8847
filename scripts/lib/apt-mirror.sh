# Tells where this machine gets its system's packages; sourced.
# shellcheck shell=bash

# os_release NAME: a value of /etc/os-release; empty when there is none.
os_release() { sed -nE "s/^$1=\"?([^\"]*)\"?\$/\1/p" /etc/os-release 2>/dev/null || true; }

# apt_mirror: the address of the system's own archive among apt's sources; nothing when there is none. Needs no lists of packages.
# Other makers also call their suites by the system's name, but have no "-updates" beside them.
apt_mirror() {
  command -v apt-get >/dev/null || return 0
  # shellcheck disable=SC2016 # apt's own variables
  apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 2>/dev/null |
    awk -v name="$(os_release VERSION_CODENAME)" '
      $3 != "main" || $1 ~ /^cdrom:/ { next }
      $2 ~ /-updates$/ && !sure { sure = $1 }
      ($2 == name || $2 ~ /^((old)*stable|testing|unstable|sid)$/) && !likely { likely = $1 }
      END { if (sure likely) print sure ? sure : likely }'
}
