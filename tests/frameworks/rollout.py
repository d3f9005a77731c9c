"""The two ways to deploy a release: Syzygy's pipeline in two regions, and the framework's own migration command."""

from typing import NamedTuple

from .checkout import Checkout, Failed
from .instance import Instance
from .planted import Sabotage
from .projects.project import Project
from .races import Races
from .schema import Schema
from .traffic import Traffic


class Image(NamedTuple):
    checkout: Checkout  # its directory is named after the release
    schema: Schema
    answer: str = ""  # as Release.deploy_answer
    hotfix: "Image | None" = None

    @property
    def has_views(self) -> bool:
        return any(table.query for table in self.schema.values())

    def in_region(self, region: str) -> Checkout:
        return self.checkout.with_variables(SYZYGY_REGION=region, SYZYGY_RELEASE=self.checkout.root.name)


class Rollout:
    """Keeps one instance running in each region."""

    def __init__(self, project: Project, traffic: Traffic, sabotage: Sabotage) -> None:
        self._sabotage = sabotage
        self._project = project
        self._traffic = traffic
        self._running: dict[str, Instance] = {}

    def start(self, first: Image) -> None:
        raise NotImplementedError

    def ship(self, old: Image, new: Image, rolls_back: bool, races: Races) -> None:
        raise NotImplementedError

    def close(self) -> None:
        while self._traffic.instances:
            self._traffic.instances.pop().stop()

    def _replace(self, region: str, image: Image, wrapper: tuple[str, ...] = ()) -> None:
        previous = self._running.get(region)
        checkout = image.in_region(region).with_variables(DATABASE_URL=self._traffic.database.application_url)
        self._running[region] = Instance([*wrapper, *self._project.server()], checkout, image.schema)
        self._traffic.instances.append(self._running[region])
        if previous:
            self._traffic.round()
            self._traffic.instances.remove(previous)
            previous.stop()


class Control(Rollout):
    """The easiest case for the framework: one instance, which is replaced right after the migration."""

    def start(self, first: Image) -> None:
        self._replace("eu", first)

    def ship(self, old: Image, new: Image, rolls_back: bool, races: Races) -> None:
        # Only for a repeatable migration does the command of an older release do anything.
        older = old if rolls_back and new.has_views else new.hotfix
        for image in (new, older, new) if older else (new,):
            with self._traffic.running():
                image.checkout.must(self._project.migrate)
            self._traffic.round()
            self._replace("eu", image)


class Staged(Rollout):
    def start(self, first: Image) -> None:
        for region in ("eu", "us"):
            first.in_region(region).must(self._project.pre_deploy)
            self._deploy(region, first)

    def ship(self, old: Image, new: Image, rolls_back: bool, races: Races) -> None:
        """The new instances start between the stages, and keep running into the next change."""
        with races.across_stage(self._running["eu"]):
            self._first_pre_deploy("eu", new)
        self._traffic.round()
        if self._project.inspects_schema:
            self._replace("us", old, self._project.wrapper)
        self._deploy("eu", new)
        races.between_stages(self._running["us"], self._running["eu"])
        if rolls_back:
            for image in (old, new):  # these instances also load their libraries in the order in which production does
                image.in_region("eu").must(self._project.pre_deploy)
                self._deploy("eu", Image(image.checkout.with_variables(NO_PRELOAD="1"), image.schema))
        if new.hotfix:
            self._first_pre_deploy("us", new.hotfix)
            self._deploy("us", new.hotfix)
        new.in_region("us").must(self._project.pre_deploy)
        self._replace("us", new, self._project.wrapper)
        with races.across_stage(self._running["eu"]), self._traffic.running():
            new.in_region("us").must(f"{self._project.deployed}\n{self._sabotage.after_post_deploy}")

    def _first_pre_deploy(self, region: str, image: Image) -> None:
        checkout, command = image.in_region(region), self._project.pre_deploy
        if image.answer:
            code, output = checkout.run(command)
            if code == 0 or image.answer not in output:
                raise Failed(f"`{command}` exited {code}, and should have stopped to offer {image.answer}:\n{output}")
            self._traffic.workload.cell.answers.append(image.answer.split()[0])
        with self._traffic.running():
            checkout.must(f"{command} {image.answer}\n{self._sabotage.after_pre_deploy}")

    def _deploy(self, region: str, image: Image) -> None:
        self._replace(region, image, self._project.wrapper)
        image.in_region(region).must(self._project.deployed)
