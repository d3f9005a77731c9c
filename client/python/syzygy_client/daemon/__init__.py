"""The client of the daemon's API: rounds, votes, the barrier and presence. It opens no database."""
