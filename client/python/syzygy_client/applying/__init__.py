"""``migrate``: its plan, its executors and its round.

- ``migrating`` has what every run shares, and documents the order of the executors. ``round`` adds the daemon.
- ``pre_deploy`` plans the first stage, and ``old_code`` keeps what the running release still needs.
- ``executor`` runs each migration under the fence, and ``unfenced`` without it. ``recovery`` repairs an interrupted run.
- ``online_steps``, ``row_loops``, ``dropped_keeper`` and ``observed`` fit the features of the lower layers into one command.
"""
