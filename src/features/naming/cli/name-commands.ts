/** Declarations of the commands for named services; see {@link CommandSpec}. */
import { TIMER_MS_MAX } from '../../../stack/base/time.ts'
import {
  benchLoader,
  CHECK,
  DECIDE,
  ROUNDS,
  scenarios,
  seconds,
} from '../../../tools/cli/bench/bench-options.ts'
import { type CommandSpec, NODE, portOption } from '../../../tools/cli/command.ts'

const SERVICE = { name: 'SERVICE', summary: 'name of the service, such as web; it must be a valid DNS label' }
const options = { port: portOption('port on which the store listens', '7379') }

const list: CommandSpec = {
  name: 'name list',
  groupSummary: 'Register services and discover them by name.',
  groupKnownAs: 'dns dig nslookup names discovery consul',
  guide: 'docs/distributed/cluster-services.md#service-discovery',
  summary: 'list all services and their instances',
  description:
    'Reads the list from the store that the node uses for service discovery. If no such store is ' +
    "configured, the command reads the node's local store.",
  arguments: [NODE],
  options,
  examples: [{ command: 'name list n1', text: 'List every instance of every service' }],
  load: async () => (await import('./name.ts')).nameList,
}

const find: CommandSpec = {
  name: 'name find',
  summary: 'show the instances of a service',
  arguments: [NODE, SERVICE],
  options,
  examples: [{ command: 'name find n1 web', text: 'Show the address and health of each instance of web' }],
  load: async () => (await import('./name.ts')).nameFind,
}

const watch: CommandSpec = {
  name: 'name watch',
  summary: 'show the instances of a service whenever they change',
  arguments: [NODE, SERVICE],
  options,
  examples: [{ command: 'name watch n1 web', text: 'Watch the service web until you press Ctrl-C' }],
  runsUntilStopped: true,
  load: async () => (await import('./name.ts')).nameWatch,
}

const register: CommandSpec = {
  name: 'name register',
  summary: 'register an external service for as long as this command runs',
  description:
    'Registers a service that does not run on Putnext, so that clients can find it by name. The ' +
    "command checks the service's health regularly and publishes the result.\n\n" +
    'By default, the health check is a TCP connection from the node to the service. A UDP service ' +
    'always counts as healthy unless you give --check.\n\n' +
    'The registration is removed when you press Ctrl-C. If the command is killed, the registration ' +
    'expires after ten seconds.',
  arguments: [
    NODE,
    SERVICE,
    { name: 'ADDRESS', summary: 'addresses at which clients can reach the service', repeat: true },
  ],
  options: {
    ...options,
    at: { type: 'integer', value: 'PORT', min: 1, max: 65_535, summary: 'port of the service' },
    name: { type: 'string', value: 'NAME', summary: 'name of this instance', fallback: "the node's name" },
    udp: { type: 'flag', summary: 'the service uses UDP instead of TCP' },
    weight: {
      type: 'integer',
      value: 'N',
      min: 0,
      max: 65_535,
      summary: "this instance's relative share of the load, or 0 for a standby instance",
      fallback: '1',
    },
    priority: {
      type: 'integer',
      value: 'N',
      min: 0,
      max: 65_535,
      summary: 'priority of this instance; clients prefer instances with a lower number',
      fallback: '0',
    },
    text: {
      type: 'string',
      value: 'KEY=VALUE',
      repeat: true,
      summary: 'metadata to publish with the instance',
    },
    check: {
      type: 'string',
      value: 'COMMAND',
      summary: 'shell command to run as the health check; exit code 0 means healthy',
    },
    every: {
      type: 'duration',
      value: 'TIME',
      min: 100,
      max: TIMER_MS_MAX,
      summary: 'time between health checks',
      fallback: '5s',
    },
  },
  examples: [
    {
      command: 'name register n1 db 10.0.0.7 --at 5432',
      text: 'Register a database that counts as healthy while its port accepts connections',
    },
    {
      command: "name register n1 db 10.0.0.7 --at 5432 --check 'pg_isready -h 10.0.0.7'",
      text: 'Register a database, with pg_isready as the health check',
    },
  ],
  runsUntilStopped: true,
  load: async () => (await import('./name-register.ts')).nameRegister,
}

const benchNames: CommandSpec = {
  name: 'bench names',
  before: 'bench modules',
  summary: 'benchmark service discovery: DNS queries and change notifications',
  description:
    'Measures a node that stores service names and answers DNS queries over Ethernet. The benchmark ' +
    'needs root. It has two scenarios:\n\n' +
    '- queries: DNS queries from dnsperf, compared with dnsmasq if dnsmasq is installed\n' +
    '- watchers: the time until 100 watching clients learn that an entry has changed\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../bench/names.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('2'), decide: DECIDE, check: CHECK },
  examples: [{ command: 'bench names', text: 'Run both scenarios (needs root, takes about two minutes)' }],
  load: benchLoader(() => import('../bench/names.ts')),
}

export const NAME_COMMANDS: readonly CommandSpec[] = [list, find, watch, register, benchNames]
