#!/bin/sh
# Stands in for the entrypoint of plone/plone-backend. Like that, it keeps a history unless it is told otherwise, does
# not wait for the database, and creates no site by itself.
set -eu
export RELSTORAGE_KEEP_HISTORY="${RELSTORAGE_KEEP_HISTORY-true}" CLIENT_HOME="${CLIENT_HOME-/data}"
programs=/opt/tercet-site/bin

case $1 in
  start) set -- $programs/runwsgi etc/zope.ini ;;
  run) set -- $programs/zconsole run etc/relstorage.conf "$2" ;;
  create-site)
    echo 'import runpy; runpy.run_path("create_site.py")["create_site"]()' >/tmp/create.py
    set -- "$0" run /tmp/create.py
    ;;
esac
exec "$@"
