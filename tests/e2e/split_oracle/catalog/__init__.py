"""Tests that the steps of an accepted file do what the file does, on migrations whose statements depend on each other.

Statements are proposed from the live catalog, and kept if the server accepts them. So a file drops what obstructs another drop, and gives
freed names to other objects. There is no traffic, and the order of columns is not compared.

    objects     read the catalog, and spell the statements about its objects
    author      write a schema and a migration from a seed
    trial       take one case through its release, and count the outcomes
"""
