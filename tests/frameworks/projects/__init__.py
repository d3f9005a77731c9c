"""How each framework's users write models and migrations. The files that never change are in ../apps."""

from .alembic import Alembic
from .django import Django
from .drizzle import Drizzle
from .go import Go
from .hibernate import Hibernate
from .knex import Knex
from .prisma import Prisma
from .rails import Rails
from .typeorm import TypeOrm

PROJECTS = {kind.name: kind for kind in (Rails, Hibernate, Django, Prisma, Alembic, Drizzle, Knex, TypeOrm, Go)}
