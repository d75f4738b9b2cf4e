/** Declaration of `putnext farm`; see {@link CommandSpec}. */

import {
  benchLoader,
  CHECK,
  DECIDE,
  ROUNDS,
  scenarios,
  seconds,
} from '../../../tools/cli/bench/bench-options.ts'
import { type CommandSpec, NODE } from '../../../tools/cli/command.ts'

const farm: CommandSpec = {
  name: 'farm',
  knownAs: 'lb balancer haproxy ipvs ipvsadm',
  guide: 'docs/distributed/cluster-services.md#load-balancing',
  summary: 'show and change the backends of a load balancer',
  description:
    'Manages the backend pool (the "farm") of a node that runs a load balancer. The actions are:\n\n' +
    "- status: show each backend's share of the load, its connections and its health.\n" +
    '- drain BACKEND: send no new connections to the backend, but let its current connections finish.\n' +
    '- undrain BACKEND: send new connections to the backend again.\n' +
    '- add BACKEND: add a backend to the pool.\n' +
    '- remove BACKEND: remove a backend and end its connections.\n\n' +
    'BACKEND is an address or a host name that the node knows, with an optional port. Examples are ' +
    '10.0.0.3, w3, 10.0.0.3:8080 and [fd00::3]:8080.\n\n' +
    'A change lasts until the node stops. If two balancers form a failover pair, run the command on ' +
    'both.\n\n' +
    'To make a node a load balancer, add this to its configuration file:\n\n' +
    '    services: {balancer: {address: ADDRESS, port: 80, backends: [ADDRESS]}}',
  arguments: [
    NODE,
    {
      name: 'ACTION',
      summary: 'one of status, drain, undrain, add and remove',
      optional: true,
      values: async () => (await import('./farm.ts')).ACTIONS,
    },
    { name: 'BACKEND', summary: 'the backend to act on', optional: true },
  ],
  options: {
    of: {
      type: 'string',
      value: 'ADDRESS',
      summary:
        'virtual address of the pool to show or change, with an optional port; a change needs it if the node has several pools',
    },
    weight: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_000,
      summary: "with add: the backend's share of the load, relative to the other backends",
      fallback: '1',
    },
    spare: { type: 'flag', summary: 'with add: use the backend only when no other backend is healthy' },
    watch: { type: 'flag', short: 'w', summary: 'with status: refresh every second until you press Ctrl-C' },
  },
  examples: [
    { command: 'farm farm/front', text: 'Show the load, connections and health of each backend' },
    { command: 'farm farm/front drain 10.0.0.3', text: 'Drain a server before you stop it' },
    {
      command: 'farm farm/front add 10.0.0.7 --weight 2',
      text: 'Add a backend that gets twice the usual share of the load',
    },
  ],
  streams: true,
  runsUntilStopped: args => args.flag('watch'),
  load: async () => (await import('./farm.ts')).farm,
}

const benchFarm: CommandSpec = {
  name: 'bench farm',
  before: 'bench modules',
  summary: 'benchmark the load balancer, and how it scales from 1 to 100 servers',
  description:
    'The benchmark runs in one process and needs no device. It has two scenarios:\n\n' +
    '- packets: the cost of balancing one small TCP segment, with 4,096 connections and 100 ' +
    "backends. The balancer's two modes, direct server return and NAT, are each compared with " +
    'forwarding the segment without load balancing.\n' +
    '- capacity: how many requests 1 to 100 simulated servers can answer, and where the bottleneck ' +
    'is. This scenario runs only once, regardless of --rounds.\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../bench/farm.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('1'), decide: DECIDE, check: CHECK },
  examples: [
    { command: 'bench farm', text: 'Run both scenarios (needs no root, takes about a minute)' },
    { command: 'bench farm capacity', text: 'Run only the scenario "capacity"' },
  ],
  load: benchLoader(async features => {
    const farm = await import('../bench/farm.ts')
    return { ...farm, run: farm.run.bind(null, features) }
  }),
}

export const BALANCER_COMMANDS: readonly CommandSpec[] = [farm, benchFarm]
