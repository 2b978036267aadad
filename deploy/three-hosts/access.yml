# The users and roles of this cluster. A new cluster starts with them.
# Edit only the copy on your workstation; see "Change users" in docs/getting-started/three-hosts.md.
authentication: true
roles:
  app:
    permissions:
      - { prefix: app/, access: readwrite }
users:
  app:
    roles: [app]
