import os

import settings

DATABASES = settings.DATABASES
INSTALLED_APPS = ["syzygy_client", *settings.INSTALLED_APPS]
SYZYGY_STAGES = True
SYZYGY_KEEP_DROPPED = "7d"
SYZYGY = {"url": os.environ["DAEMON_URL"], "target": "shop", "regions": ["eu", "us"], "presence": True, "hold": "0s"}
