# The users and roles of this cluster, for `conclavectl apply`. Each host applies a new version of this file when it starts.
authentication: true
roles:
  app:
    permissions:
      - { prefix: app/, access: readwrite }
users:
  app:
    roles: [app]
