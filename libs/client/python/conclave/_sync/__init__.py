# Code generated from _async/__init__.py. DO NOT EDIT.
"""The code of the client that waits. generate_sync.py derives its blocking form."""
