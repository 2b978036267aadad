# Your changes to compose.yml. An upgrade does not replace this file.
services:
  renewal:
    # The credentials of your services, each at its own path in /credentials. They are renewed every month.
    volumes:
      - app-credentials:/credentials/app

volumes:
  app-credentials: { name: app-credentials }
