/** The help of `compose`. The Compose files run the hidden subcommands. */
import { loaderFor, localCommands } from '../../shared/command.js';
import { COMPOSE_CREDENTIALS, COMPOSE_INIT } from './flags.js';

const container = loaderFor(() => import('./container-commands.js'));

export const COMPOSE_COMMANDS = localCommands('files', {
  'compose init DIR --hosts LIST --image NAME': {
    summary: 'Creates the files of a Docker Compose deployment on three hosts',
    flags: COMPOSE_INIT,
    about: `Writes compose.yml, .env, access.yml, a CA and generated secrets to DIR. Copy DIR
to each host, and run "docker compose up -d" there. Run this command from the container image,
which has the templates.`,
    examples: ['compose init conclave --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --image conclave:0.8.0'],
    words: ['dir', 'none'],
    load: async () => (await import('./init.js')).composeInit,
  },
  'compose credentials USER': {
    summary: "Gives a service its user's certificate",
    flags: COMPOSE_CREDENTIALS,
    about: `Writes ca.crt, user.crt and user.key to the volume or directory that is mounted at /credentials.
Run it as "docker compose run --rm -v VOLUME:/credentials credentials USER".`,
    words: ['none'],
    load: container('composeCredentials'),
  },
  'compose remove-host NAME': {
    summary: "Removes a host's member and its NATS server from their clusters",
    group: 'cluster',
    connects: true,
    about:
      'NAME is the name of the member, which is removed even if it is running. If the command is interrupted, run it again. It fails if nothing has that name.',
    words: ['member', 'none'],
    load: async () => (await import('./remove-host.js')).composeRemoveHost,
  },
  'compose wait-for-quorum': {
    summary: 'Waits until the other members have a quorum without this one',
    group: 'cluster',
    about: "Run it in a member's container before you restart that member.",
    load: container('composeWaitForQuorum'),
  },
  'compose setup-host': {
    summary: 'Prepares one of three hosts',
    hidden: true,
    load: container('composeSetupHost'),
  },
  'compose check-host': {
    summary: "Validates a host's settings, and waits until its member may stop",
    hidden: true,
    load: container('composeCheckHost'),
  },
  'compose run-renewal': {
    summary: "Keeps a host's certificates and revocation lists current",
    hidden: true,
    load: container('composeRunRenewal'),
  },
  'compose init-access': {
    summary: 'Creates the first users of a cluster on three hosts',
    hidden: true,
    load: container('composeInitAccess'),
  },
  'compose setup-stack [secure-feed]': {
    summary: 'Prepares the stack of docker-compose.yml',
    hidden: true,
    load: container('composeSetupStack'),
  },
  'compose stack-certs [STAGE]': {
    summary: 'Renews the certificates of deploy/secure.yml, or runs a stage of a CA rotation',
    hidden: true,
    load: container('composeStackCerts'),
  },
});
