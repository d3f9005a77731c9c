import settings

DATABASES = settings.DATABASES
INSTALLED_APPS = settings.INSTALLED_APPS
MIGRATION_MODULES = {"shop": None}
