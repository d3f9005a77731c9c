"""Twelve upgrades of real projects. The text files beside this one pin the versions."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Upgrade:
    """`use` runs in both releases, with a new `user` and a unique `name`. What it creates for the user must be deletable with that user.

    `stages` are the answers of an operator who has read the migrations. Without an answer, the operator stops the old release.
    """

    apps: str
    use: str
    settings: str = ""
    stages: dict[str, str] = field(default_factory=dict)
    needs_downtime: bool = False
    finally_holds: str = "True"  # in the new release, of the rows that both have written
    commits: tuple[str, ...] = ()  # of Healthchecks, which is the project itself
    pins: str = ""  # precedes old.txt and new.txt, for a package that needs other dependencies
    takes_printed_settings: bool = False  # instead of `stages`


UPGRADES = {
    "axes": Upgrade(
        apps="axes",
        settings="""
AUTHENTICATION_BACKENDS = ["axes.backends.AxesBackend", "django.contrib.auth.backends.ModelBackend"]
MIDDLEWARE += ["axes.middleware.AxesMiddleware"]
AXES_FAILURE_LIMIT = 100
""",
        use="""
from axes.models import AccessAttempt, AccessLog
from django.test import Client
Client().post("/admin/login/", {"username": name, "password": "wrong"})
assert AccessAttempt.objects.filter(username=name).exists()
Client().post("/admin/login/", {"username": name, "password": "secret"})
assert AccessLog.objects.filter(username=name).exists()
""",
    ),
    "guardian": Upgrade(
        apps="guardian",
        settings='AUTHENTICATION_BACKENDS = ["django.contrib.auth.backends.ModelBackend", "guardian.backends.ObjectPermissionBackend"]',
        use="""
from django.contrib.auth.models import Group
from guardian.shortcuts import assign_perm, get_user_perms
group = Group.objects.create(name=name)
assign_perm("auth.change_group", user, group)
assert list(get_user_perms(user, group)) == ["change_group"]
""",
    ),
    "explorer": Upgrade(
        apps="explorer",
        settings='EXPLORER_CONNECTIONS = {"Default": "default"}\nEXPLORER_DEFAULT_CONNECTION = "default"',
        use="""
from explorer.models import Query
query = Query.objects.create(title=name, sql="SELECT 7", created_by_user=user)
query.log(user)
assert all(list(one.execute_query_only().data[0]) == [7] for one in Query.objects.all())
""",
        stages={"explorer.0024_auto_20240803_1135": "pre_deploy"},
    ),
    "taggit": Upgrade(
        apps="taggit",
        use="""
from taggit.models import Tag, TaggedItem
TaggedItem.objects.create(tag=Tag.objects.create(name=name), content_object=user)
""",
    ),
    "auditlog": Upgrade(
        apps="auditlog",
        use="""
from auditlog.models import LogEntry
from auditlog.registry import auditlog
auditlog.register(type(user), include_fields=["first_name"])
user.first_name = name
user.save()
auditlog.unregister(type(user))
assert all("first_name" in one.changes_dict for one in LogEntry.objects.all())
""",
        stages={"auditlog.0015_alter_logentry_changes": "pre_deploy"},
    ),
    "cms": Upgrade(
        apps="django.contrib.sites cms menus treebeard sekizai",
        settings="""
CMS_CONFIRM_VERSION4 = True
CMS_TEMPLATES = [("page.html", "Page")]
LANGUAGES, LANGUAGE_CODE = [("en", "English")], "en"
TEMPLATES[0]["OPTIONS"]["loaders"].insert(0, ("django.template.loaders.locmem.Loader", {"page.html": ""}))
""",
        use="""
from cms.api import create_page
create_page(name + "-child", "page.html", "en", parent=create_page(name, "page.html", "en"))
""",
        needs_downtime=True,
        finally_holds='apps.get_model("cms.Page").objects.filter(parent=None).count() * 2 == apps.get_model("cms.Page").objects.count()',
    ),
    "filer": Upgrade(
        apps="easy_thumbnails filer",
        use="""
from filer.models import Folder
child = Folder.objects.create(name="child", parent=Folder.objects.create(name=name, owner=user))
assert child.pretty_logical_path == f"/{name}/child"
""",
        stages={"filer.0016_alter_folder_index_together_remove_folder_level_and_more": "pre_deploy"},
    ),
    "constance": Upgrade(
        apps="constance",
        settings='CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"\nCONSTANCE_CONFIG = {"LIMIT": (1, "")}',
        use="""
from constance import config
assert config.LIMIT in (1, 99)
config.LIMIT = 99
""",
        needs_downtime=True,
        finally_holds='__import__("constance").config.LIMIT == 99',
    ),
    "allauth": Upgrade(
        apps="django.contrib.sites allauth allauth.account allauth.socialaccount",
        settings='MIDDLEWARE += ["allauth.account.middleware.AccountMiddleware"]',
        use="""
from allauth.account.models import EmailAddress
from allauth.socialaccount.models import SocialAccount
EmailAddress.objects.add_email(None, user, f"{name}@Example.com".title())
SocialAccount.objects.create(user=user, provider="example", uid=name, extra_data={"name": name})
assert all(one.extra_data == {"name": one.uid} for one in SocialAccount.objects.all())
""",
        stages={
            "account.0006_emailaddress_lower": "post_deploy",
            "account.0007_emailaddress_idx_email": "post_deploy",
            "account.0008_emailaddress_unique_primary_email_fixup": "post_deploy",
            "socialaccount.0006_alter_socialaccount_extra_data": "pre_deploy",
        },
        finally_holds='all(one.email.islower() for one in apps.get_model("account.EmailAddress").objects.all())',
    ),
    "helpdesk": Upgrade(
        apps="django.contrib.sites django.contrib.humanize bootstrap4form rest_framework helpdesk",
        settings="HELPDESK_TEAMS_MODE_ENABLED = False\nHELPDESK_TEAMS_MODEL, HELPDESK_TEAMS_MIGRATION_DEPENDENCIES = 'auth.User', []",
        use="""
from helpdesk.models import FollowUp, Queue, Ticket
ticket = Ticket.objects.create(title=name, queue=Queue.objects.create(title=name, slug=name), assigned_to=user)
FollowUp.objects.create(ticket=ticket, title=name, user=user)
if hasattr(ticket, "checklists"):
    ticket.checklists.create(name=name).tasks.create(description=name, position=1)
""",
    ),
    "wagtail": Upgrade(
        apps="wagtail wagtail.admin wagtail.documents wagtail.images wagtail.search wagtail.users modelcluster taggit django.contrib.staticfiles",
        settings='WAGTAIL_SITE_NAME, WAGTAILADMIN_BASE_URL = "Site", "http://localhost"',
        use="""
from django.apps import apps
from wagtail.models import Page
from wagtail.users.models import UserProfile
UserProfile.get_for_user(user)
Page.objects.get(depth=2).add_child(instance=Page(title=name, slug=name, owner=user)).save_revision(user=user).publish()
apps.get_model("wagtailimages.Image").objects.bulk_create([apps.get_model("wagtailimages.Image")(title=name, width=1, height=1)])
for model in apps.get_models():
    if model.__name__.startswith("Uploaded"):
        model.objects.create(file=name, uploaded_by_user=user)
""",
        pins="wagtail-",
        takes_printed_settings=True,
    ),
    "healthchecks": Upgrade(
        apps="hc.accounts hc.api hc.logs hc.payments",
        commits=("2dd49942595b451780f5b86252bbc17b8c7590ef", "099f9c38a581df1863d9cb4e9266423cc7d33f18"),  # v3.9, v4.3
        use="""
from hc.accounts.models import Profile, Project
from hc.api.models import Check
Profile.objects.for_user(user)
check = Check.objects.create(project=Project.objects.create(owner=user, badge_key=name))
check.ping_set.create(n=1)  # in 4.3, check.ping() needs Django 6, and so Python 3.12
""",
        needs_downtime=True,
    ),
}
