# shellcheck shell=sh
# keep_redirection UNIT: carries over the redirection that was set up with 0.2.0 or earlier, before their unit is replaced.
keep_redirection() {
  # That unit had two lines to uncomment.
  own_lines=$(grep -E '^Exec(Start|Stop)Post=.*/cheops redirect ' "$1" 2>/dev/null) || true
  drop_in=/etc/systemd/system/cheops.service.d/redirect-of-earlier-unit.conf
  if [ -n "$own_lines" ]; then
    mkdir -p "${drop_in%/*}"
    printf '[Service]\n%s\n' "$own_lines" >"$drop_in"
    echo "cheops: the lines for redirection in $1 are now in $drop_in"
  fi

  # Their cheops redirect install left no copy for nftables.service to load.
  [ -d /run/systemd/system ] || return 0
  for table in $(nft list tables inet 2>/dev/null | sed -n 's/^table inet \(cheops_.*\)$/\1/p'); do
    copy=/run/cheops-redirect/$table.nft
    if [ ! -e "$copy" ] && rules=$(nft list table inet "$table"); then
      mkdir -p "${copy%/*}"
      printf 'add table inet %s\ndelete table inet %s\n%s\n' "$table" "$table" "$rules" >"$copy"
    fi
  done
}
