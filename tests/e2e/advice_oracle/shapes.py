"""Everyday changes, in the form in which each migration tool generates them."""

from collections.abc import Iterator
from dataclasses import replace

from .subjects import Subject

_PRISMA_TABLES = """CREATE TYPE "Role" AS ENUM ('USER', 'GUEST', 'ADMIN');
CREATE TABLE "User" (
    "id" SERIAL NOT NULL,
    "email" TEXT NOT NULL,
    "name" TEXT NOT NULL,
    "age" INTEGER,
    "role" "Role" NOT NULL DEFAULT 'USER',
    CONSTRAINT "User_pkey" PRIMARY KEY ("id")
);
CREATE TABLE "Post" (
    "id" SERIAL NOT NULL,
    "slug" TEXT NOT NULL,
    "views" INTEGER NOT NULL DEFAULT 0,
    "authorId" INTEGER NOT NULL,
    CONSTRAINT "Post_pkey" PRIMARY KEY ("id")
);
CREATE UNIQUE INDEX "Post_slug_key" ON "Post"("slug");
ALTER TABLE "Post" ADD CONSTRAINT "Post_authorId_fkey" FOREIGN KEY ("authorId") REFERENCES "User"("id") ON DELETE RESTRICT ON UPDATE CASCADE;
"""
_DROP_KEY = '-- DropForeignKey\nALTER TABLE "Post" DROP CONSTRAINT "Post_authorId_fkey";\n\n'
_ADD_KEY = (
    '-- AddForeignKey\nALTER TABLE "Post" ADD CONSTRAINT "Post_authorId_fkey" FOREIGN KEY ("authorId") REFERENCES "User"("id") '
    "ON DELETE {} ON UPDATE CASCADE;\n"
)
_UNIQUE_EMAIL = '-- CreateIndex\nCREATE UNIQUE INDEX "User_email_key" ON "User"("email");\n'
_PRISMA = {
    "renamed-field": '-- AlterTable\nALTER TABLE "User" DROP COLUMN "name",\nADD COLUMN     "fullName" TEXT NOT NULL;\n',
    "changed-type": '-- AlterTable\nALTER TABLE "User" DROP COLUMN "age",\nADD COLUMN     "age" BIGINT;\n',
    "required-field": '-- AlterTable\nALTER TABLE "User" ADD COLUMN     "updatedAt" TIMESTAMP(3) NOT NULL;\n',
    "added-and-removed": '-- AlterTable\nALTER TABLE "User" DROP COLUMN "age",\nADD COLUMN     "bio" TEXT;\n',
    "made-required": '-- AlterTable\nALTER TABLE "User" ALTER COLUMN "age" SET NOT NULL;\n',
    "field-and-unique": '-- AlterTable\nALTER TABLE "User" ADD COLUMN     "bio" TEXT;\n\n' + _UNIQUE_EMAIL,
    "wider-unique": '-- DropIndex\nDROP INDEX "Post_slug_key";\n\n'
    '-- CreateIndex\nCREATE UNIQUE INDEX "Post_authorId_slug_key" ON "Post"("authorId", "slug");\n',
    "cascade": _DROP_KEY + _ADD_KEY.format("CASCADE"),
    "removed-relation": _DROP_KEY,
    "optional-relation": _DROP_KEY
    + '-- AlterTable\nALTER TABLE "Post" ALTER COLUMN "authorId" DROP NOT NULL;\n\n'
    + _ADD_KEY.format("SET NULL"),
    "type-and-unique": '-- AlterTable\nALTER TABLE "User" ALTER COLUMN "age" SET DATA TYPE TEXT;\n\n' + _UNIQUE_EMAIL,
    "bigint-key": _DROP_KEY + '-- AlterTable\nALTER TABLE "Post" ALTER COLUMN "authorId" SET DATA TYPE BIGINT;\n\n'
    '-- AlterTable\nALTER TABLE "User" DROP CONSTRAINT "User_pkey",\nALTER COLUMN "id" SET DATA TYPE BIGINT,\n'
    'ADD CONSTRAINT "User_pkey" PRIMARY KEY ("id");\n\n' + _ADD_KEY.format("RESTRICT"),
    "removed-enum-value": """-- AlterEnum
BEGIN;
CREATE TYPE "Role_new" AS ENUM ('USER', 'ADMIN', 'OWNER');
ALTER TABLE "User" ALTER COLUMN "role" DROP DEFAULT;
ALTER TABLE "User" ALTER COLUMN "role" TYPE "Role_new" USING ("role"::text::"Role_new");
ALTER TYPE "Role" RENAME TO "Role_old";
ALTER TYPE "Role_new" RENAME TO "Role";
DROP TYPE "Role_old";
ALTER TABLE "User" ALTER COLUMN "role" SET DEFAULT 'USER';
COMMIT;
""",
}

_TABLES = """CREATE TABLE users (id serial PRIMARY KEY, email varchar(255) NOT NULL, name varchar(100), score integer, team integer);
CREATE TABLE posts (id serial PRIMARY KEY, title varchar(100) NOT NULL, user_id integer, CONSTRAINT posts_title_unique UNIQUE (title));
"""
_BREAK = "--> statement-breakpoint\n"
_DRIZZLE = {
    "renamed-column": 'ALTER TABLE "users" RENAME COLUMN "name" TO "full_name";',
    "renamed-table": 'ALTER TABLE "posts" RENAME TO "articles";',
    "foreign-key": """DO $$ BEGIN
 ALTER TABLE "posts" ADD CONSTRAINT "posts_user_id_users_id_fk" FOREIGN KEY ("user_id") REFERENCES "public"."users"("id") ON DELETE cascade ON UPDATE no action;
EXCEPTION
 WHEN duplicate_object THEN null;
END $$;
""",
    "unique-and-drop": f'ALTER TABLE "users" DROP COLUMN IF EXISTS "score";{_BREAK}'
    'ALTER TABLE "users" ADD CONSTRAINT "users_email_unique" UNIQUE("email");',
    "replaced-unique": f'ALTER TABLE "posts" DROP CONSTRAINT "posts_title_unique";{_BREAK}'
    f'ALTER TABLE "posts" ADD COLUMN "draft" boolean DEFAULT false NOT NULL;{_BREAK}'
    'CREATE UNIQUE INDEX IF NOT EXISTS "posts_user_title" ON "posts" USING btree ("user_id","title");',
}
_OTHERS = {
    "typeorm/longer-varchar": 'ALTER TABLE "users" DROP COLUMN "name";\nALTER TABLE "users" ADD "name" character varying(500);\n',
    "typeorm/required-column": 'ALTER TABLE "posts" ADD "likes" integer NOT NULL;\n',
    "typeorm/relation": 'ALTER TABLE "posts" ADD "editorId" integer;\nALTER TABLE "posts" ADD CONSTRAINT "FK_5b1e" FOREIGN KEY ("editorId") '
    'REFERENCES "users"("id") ON DELETE NO ACTION ON UPDATE NO ACTION;\n',
    "knex/not-nullable": """update "users" set "score" = 0 where "score" is null;
alter table "users" alter column "score" drop default;
alter table "users" alter column "score" drop not null;
alter table "users" alter column "score" type integer using ("score"::integer);
alter table "users" alter column "score" set not null;
""",
    "knex/bigint": """alter table "users" alter column "score" drop default;
alter table "users" alter column "score" drop not null;
alter table "users" alter column "score" type bigint using ("score"::bigint);
""",
    "knex/update-and-unique": """update "users" set "email" = lower("email");
alter table "posts" drop constraint "posts_title_unique";
""",
    "sequelize/change-column": 'ALTER TABLE "users" ALTER COLUMN "name" SET NOT NULL;ALTER TABLE "users" ALTER COLUMN "name" DROP DEFAULT;'
    'ALTER TABLE "users" ALTER COLUMN "name" TYPE TEXT;\n',
    "sequelize/shorter": 'ALTER TABLE "users" ALTER COLUMN "name" DROP NOT NULL;ALTER TABLE "users" ALTER COLUMN "name" DROP DEFAULT;'
    'ALTER TABLE "users" ALTER COLUMN "name" TYPE VARCHAR(50);\n',
    "alembic/filled-column": """ALTER TABLE users ADD COLUMN login VARCHAR(255);

UPDATE users SET login = lower(email);

ALTER TABLE users ALTER COLUMN login SET NOT NULL;
""",
    "alembic/update-and-bigint": """UPDATE users SET name = trim(name);

ALTER TABLE users ALTER COLUMN score TYPE BIGINT;
""",
    "alembic/two-types": """ALTER TABLE users ALTER COLUMN score TYPE NUMERIC(12, 2);

ALTER TABLE users ALTER COLUMN team TYPE VARCHAR(20) USING team::varchar;
""",
    "rails/reference": """ALTER TABLE "posts" ADD "editor_id" bigint NOT NULL;
CREATE INDEX "index_posts_on_editor_id" ON "posts" ("editor_id");
""",
    "rails/update-and-unique": """UPDATE "posts" SET "user_id" = NULL WHERE "posts"."user_id" = 0;
CREATE UNIQUE INDEX "index_users_on_email" ON "users" ("email");
""",
    "rails/null-and-default": """ALTER TABLE "users" ALTER COLUMN "score" SET DEFAULT 0;
UPDATE "users" SET "score"=0 WHERE "score" IS NULL;
ALTER TABLE "users" ALTER COLUMN "score" SET NOT NULL;
""",
    "flyway/constant-fill": "ALTER TABLE users ADD COLUMN verified boolean NOT NULL DEFAULT false;\nUPDATE users SET verified = true;\n",
    "flyway/every-row": "UPDATE users SET score = 0;\n",
    "flyway/other-unit": "ALTER TABLE users ALTER COLUMN score TYPE bigint USING score * 100::bigint;\n",
    "rails/renamed-key": 'ALTER TABLE "posts" RENAME COLUMN "title" TO "headline";\n',
    "rails/counter-cache": """ALTER TABLE "users" ADD "posts_count" integer DEFAULT 0 NOT NULL;
UPDATE users SET posts_count = (SELECT count(*) FROM posts WHERE posts.user_id = users.id);
""",
    "rails/retired-value": 'UPDATE "users" SET "score" = 2 WHERE "users"."score" = 1;\n',
}


def tool_shapes() -> Iterator[Subject]:
    """Each also with steps files, where `syzygy split` prepares the whole branch."""
    subjects = [
        *(Subject(f"prisma/{name}", (_PRISMA_TABLES,), sql, "prisma") for name, sql in _PRISMA.items()),
        *(Subject(f"drizzle/{name}", (_TABLES,), sql, "drizzle") for name, sql in _DRIZZLE.items()),
        *(Subject(name, (_TABLES,), sql) for name, sql in _OTHERS.items()),
    ]
    yield from subjects
    yield from (replace(subject, name=f"steps/{subject.name}", steps_files=True) for subject in subjects)
