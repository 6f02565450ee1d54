# shellcheck shell=bash
#
# Part of deploy/lab and deploy/install: finds the distribution's Postgres.

# Sets `postgres` to the programs' directory of the oldest supported version that is installed, as tercetd's default does.
find_postgres() {
  local program
  for program in /usr/lib/postgresql/{1[5-9],[2-9][0-9]}/bin/postgres; do
    [[ ! -x $program ]] || break
  done
  [[ -x $program ]] || program=/usr/lib/postgresql/VERSION/bin/postgres
  # shellcheck disable=SC2034 # the caller reads it
  postgres=${program%/*}
}
