/** `putnext node status` and `putnext node stop`. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { ControlClient } from '../../../node/control/client.ts'
import { knownNodes, resolveNode } from '../../../node/control/state-dir.ts'
import type { NodeStatus } from '../../../node/node.ts'
import { counted } from '../../../stack/base/counted.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { nodeClient } from '../remote/node-target.ts'

/** Error codes from querying a node that no longer exists. */
const DEAD: readonly string[] = ['ERR_NOT_FOUND', 'ERR_HANGUP']
const STOP_POLL_MS = 50
const STOP_TIMEOUT_MS = 10_000

export const nodeStatus: CommandRun = async invocation => {
  const { args, out } = invocation
  if (args.optional('NODE') === undefined) return allNodes(invocation)
  const client = nodeClient(invocation)
  const status = await out.waitFor(`waiting for the node at ${client.path}`, client.status())
  const events = args.flag('events') ? await client.events() : undefined
  const lines = out.json ? [] : await statusLines(status)
  for (const { time, level, name, text } of events ?? []) lines.push(`  ${time} ${level} ${name}: ${text}`)
  out.report(events === undefined ? status : { ...status, events }, lines.join('\n'))
}

async function statusLines(status: NodeStatus): Promise<string[]> {
  // The declarations of all services take longer to load than the rest of this command.
  const { servicesText } = await import('../../../node/config/services.ts')
  const { name, version, pid, uptimeSeconds, arena, services, certificateProblem: problem } = status
  // Older nodes do not report `dns`.
  const { dns = { servers: [], search: [] } } = status
  return [
    `${name}: putnext ${version}, process ${pid}, up ${uptimeSeconds.toFixed(1)} s`,
    ...(problem === undefined ? [] : [`  warning: ${problem.message}`, `  hint: ${problem.hint}`]),
    ...storageWarnings(status).map(text => `  warning: ${text}`),
    ...status.links.map(
      ({ name: link, driver, addresses, modules, state }) =>
        `  link ${link} (${driver}): ${state}; ${addresses.join(', ') || 'no address'}${modules.length === 0 ? '' : `; modules ${modules.join(', ')}`}`,
    ),
    ...(dns.servers.length === 0 ? [] : [`  dns: ${dnsText(dns)}`]),
    `  services: ${servicesText(services)}`,
    ...(status.centre === undefined ? [] : centreLines(status.centre)),
    `  arena: ${arena.blocksInUse} blocks in use, ${Math.round(arena.bytes / 1024 / 1024)} MiB`,
    ...(status.processors ?? []).map(processorLine),
  ]
}

const storageWarnings = ({ fullDisks = [], storeHasNoLeader }: NodeStatus): string[] => [
  ...fullDisks.map(part => `the ${part} disk is full: its last write failed`),
  ...(storeHasNoLeader
    ? ['the store has no leader: "putnext cluster members" shows which members answer']
    : []),
]

function processorLine(processor: NonNullable<NodeStatus['processors']>[number]): string {
  const { index, packetsIn, packetsOut, connections, busySeconds, answers } = processor
  const work = `${packetsIn} packets in, ${packetsOut} out, ${counted(connections, 'connection')}, busy ${busySeconds.toFixed(1)} s`
  return `  processor ${index}: ${answers ? work : `does not answer; last seen with ${work}`}`
}

function centreLines(centre: NonNullable<NodeStatus['centre']>): string[] {
  const { address, unreachable, applied, isOnTrial, packages, pending, refused, serving, problems } = centre
  const { crashes } = centre
  const image =
    applied === null ? 'only its own file' : `assignment ${applied}${isOnTrial ? ', on trial' : ''}`
  const versions = Object.entries(packages).map(([name, version]) => `${name} ${version}`)
  return [
    `  centre ${address.join(', ')}: ${unreachable === null ? 'reached' : 'not reached'}; ${image}`,
    ...(unreachable === null ? [] : [`  warning: ${unreachable}`]),
    ...(versions.length === 0 ? [] : [`  packages: ${versions.join(', ')}`]),
    ...(pending.length === 0 ? [] : [`  after a restart: ${pending.join(', ')}`]),
    ...(refused === null ? [] : [`  refused: ${refused.replaceAll('\n', '; ')}`]),
    ...(serving ? [] : ['  warning: the services have not started']),
    ...(crashes === undefined
      ? []
      : [
          `  warning: crashed ${counted(crashes.count, 'time')} in the last hour, last: ${crashes.reason.replaceAll('\n', '; ')}`,
        ]),
    ...problems.map(problem => `  warning: ${problem}`),
  ]
}

const dnsText = ({ servers, search }: NodeStatus['dns']): string =>
  servers.join(', ') + (search.length === 0 ? '' : `; search ${search.join(', ')}`)

async function allNodes({ out, host }: Invocation): Promise<void> {
  const asked = knownNodes(host.env).map(async name => {
    try {
      const status = await new ControlClient(resolveNode(name, host.env)).status()
      return { name, alive: true, status, trouble: null }
    } catch (error) {
      // The node may be busy, paused, or owned by another user. It is dead only if nothing listens on its socket.
      const alive = !DEAD.includes((error as StackError).code)
      return { name, alive, status: null, trouble: (error as Error).message }
    }
  })
  const found = await out.waitFor('waiting for nodes to answer', Promise.all(asked))
  const nodes = found.map(({ name, alive, status }) => ({ name, alive, status }))
  out.report({ nodes }, () => {
    if (nodes.length === 0) return 'no node is running'
    return found
      .map(({ name, alive, status, trouble }) =>
        status === null
          ? `${name}: ${alive ? trouble : 'dead'}`
          : `${name}: process ${status.pid}, up ${status.uptimeSeconds.toFixed(1)} s${status.certificateProblem === undefined ? '' : `; ${status.certificateProblem.message}`}${['', ...storageWarnings(status)].join('; ')}`,
      )
      .join('\n')
  })
}

export const nodeStop: CommandRun = async invocation => {
  const { out, signal } = invocation
  const client = nodeClient(invocation)
  const { name } = await client.status()
  await client.shutdown()
  await out.waitFor(`waiting for ${name} to end`, ended(client.path, name, signal))
  out.report({ name, ended: true }, `${name} ended`)
}

/** Waits for a node to exit, which removes its socket. @throws StackError `ERR_TIMED_OUT` */
async function ended(path: string, name: string, signal: AbortSignal): Promise<void> {
  for (let waited = 0; existsSync(path); waited += STOP_POLL_MS) {
    if (waited > STOP_TIMEOUT_MS) throw new StackError('ERR_TIMED_OUT', `${name} does not end`)
    await delay(STOP_POLL_MS, undefined, { signal })
  }
}
