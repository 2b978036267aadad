# The users and roles of this cluster. A new cluster starts with them. After a change, run `conclavectl apply access.yml`.
authentication: true
roles:
  app:
    permissions:
      - { prefix: app/, access: readwrite }
users:
  app:
    roles: [app]
