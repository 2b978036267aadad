"""The code of the client that waits. generate_sync.py derives its blocking form."""
