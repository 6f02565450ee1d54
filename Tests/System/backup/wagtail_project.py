"""Images of Wagtail's own project template, and a client of its admin. Needs 'deploy/install wagtail'."""

import json
import re
import subprocess
from urllib.parse import urlencode

import lab
from routed_sites import visit
from volume_stacks import tercet

HOST, PACKAGES = "cms.test", "/opt/tercet-wagtail"
MANAGE = f"{PACKAGES}/bin/python manage.py"

SETTINGS = """
from .base import INSTALLED_APPS, STORAGES
SECRET_KEY, ALLOWED_HOSTS, MEDIA_ROOT = "lab", ["cms.test"], "/media"
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "cms", "USER": "cms",
                         "PASSWORD": "secret", "CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}}
INSTALLED_APPS += ["django_tasks", "django_tasks.backends.database"]
TASKS = {"default": {"BACKEND": "django_tasks.backends.database.DatabaseBackend"}}
STORAGES["staticfiles"]["BACKEND"] = "django.contrib.staticfiles.storage.StaticFilesStorage"
WAGTAIL_ENABLE_UPDATE_CHECK, WAGTAIL_GRAVATAR_PROVIDER_URL = False, None
"""

# Version 2 shows a new column of the home page.
BUILD = f"""
mkdir project && cd project && {PACKAGES}/bin/wagtail start cms . && cat >cms/settings/local.py
mkdir tmp && ln -s usr/bin usr/lib usr/lib64 . && tar cf ../1.tar .
sed -i 's/^    pass$/    motto = models.TextField(db_default="migrated")/' home/models.py
echo '{{{{ page.motto }}}}' >home/templates/home/home_page.html
{MANAGE} makemigrations home --settings cms.settings.base --skip-checks && tar cf ../2.tar .
"""


def build_images(directory):
    subprocess.run(["sh", "-ec", BUILD], cwd=directory, input=SETTINGS, text=True, check=True)
    import_images(directory)


def import_images(directory):
    for zone in lab.DATA_ZONES:
        for version in 1, 2:
            lab.docker(zone, "import", f"{directory}/{version}.tar", f"example/cms:{version}")


class Admin:
    """Creates an account and logs in. Wagtail's check of the origin needs the visitor's host and scheme."""

    def __init__(self, root, zone):
        creation = f"{MANAGE} createsuperuser --noinput --username admin --email a@cms.test"
        tercet("exec", "cms/web", "--", *creation.split())
        self.root, token = root, "t" * 32
        self.headers = {"Cookie": f"csrftoken={token}", "X-CSRFToken": token, "Origin": f"https://{HOST}"}
        form = urlencode({"username": "admin", "password": "secret"})
        answer = self.post(zone, "/admin/login/", form, kind="application/x-www-form-urlencoded", expect=302)
        self.headers["Cookie"] += "; " + re.search(r"sessionid=\w+", answer.headers["set-cookie"])[0]

    def post(self, zone, path, body, kind, expect=200):
        headers = self.headers | {"Content-Type": kind}
        return visit(HOST, path, zone, self.root, method="POST", body=body.encode(), headers=headers, expect=expect)

    def upload(self, zone, name, text):
        """Returns the document's path."""
        form = f'--x\r\nContent-Disposition: form-data; name="files[]"; filename="{name}.txt"\r\n\r\n{text}\r\n--x--'
        answer = self.post(zone, "/admin/documents/multiple/add/", form, kind="multipart/form-data; boundary=x")
        return f"/documents/{json.loads(answer.text)['doc_id']}/{name}.txt"
