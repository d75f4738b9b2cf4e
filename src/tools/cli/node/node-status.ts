/** `putnext node status` and `putnext node stop`. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { failureHint, formatFailure } from '../../../node/base/failure-words.ts'
import { isRemoteNode, knownNodes, resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { Features } from '../../../node/features.ts'
import type { NodeStatus } from '../../../node/node.ts'
import { nonZero } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { Deviation } from '../../../stack/base/verdict.ts'
import { unreadVerdict } from '../../../stack/base/verdict-rules.ts'
import { locateVerdict } from '../../../stack/base/verdict-span.ts'
import { CLEAN_VERDICT, UNREAD_PLACE, uniteVerdicts } from '../../../stack/base/verdict-sum.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import { type StatusText, toolHooks } from '../tool-hooks.ts'
import { matchesFailures, showVerdict, verdictRules } from '../verdict.ts'

/** Error codes from querying a node that no longer exists. */
const NODE_EXITED_CODES: readonly string[] = ['ERR_NOT_FOUND', 'ERR_HANGUP']
const STOP_POLL_MS = 50
/** Longer than the time that tasks and movable services get to stop, one after the other. */
const STOP_TIMEOUT_MS = 30_000

export const nodeStatus: CommandRun = async invocation => {
  const { args, out } = invocation
  if (args.optional('NODE') === undefined) return allNodes(invocation)
  const client = nodeClient(invocation)
  const status = await out.waitFor(`waiting for the node at ${client.path}`, client.status())
  const events = args.flag('events') ? await client.events() : undefined
  const lines = out.json ? [] : await statusLines(invocation, status)
  for (const { time, level, name, text } of events ?? []) lines.push(`  ${time} ${level} ${name}: ${text}`)
  out.report(events === undefined ? status : { ...status, events }, lines.join('\n'))
  const { verdict = CLEAN_VERDICT, failedModules } = status
  return showVerdict(out, verdict, verdictRules(invocation), matchesFailures(failedModules)) &&
    !failedModules?.length
    ? undefined
    : EXIT_CHECK_FAILED
}

async function statusLines({ args, host }: Invocation, status: NodeStatus): Promise<string[]> {
  // The declarations of all services take longer to load than the rest of this command.
  const { formatServices } = await import('../../../node/config/services-text.ts')
  const { name, version, pid, uptimeSeconds, arena, services, dns } = status
  const features = await host.features()
  const { warnings, lines } = await notesOn(features, status, args.required('NODE'))
  return [
    `${name}: putnext ${version}, process ${pid}, up ${uptimeSeconds.toFixed(1)} s`,
    ...(status.nodesInProcess === undefined ? [] : [sharingLine(status.nodesInProcess)]),
    ...warnings.flatMap(({ message, hint }) => [
      `  warning: ${message}`,
      ...(hint === undefined ? [] : [`  hint: ${hint}`]),
    ]),
    ...status.links.map(linkLine),
    ...(dns.servers.length === 0 ? [] : [`  dns: ${dnsText(dns)}`]),
    `  services: ${formatServices(features, services, status.transport, Object.keys(status.unhealthyServices ?? {}), status.listening)}`,
    ...(status.transport === undefined ? [] : [`  transport of RPC: ${status.transport}`]),
    ...Object.entries(status.replace ?? {}).map(
      ([place, own]) => `  in place of ${place.toUpperCase()}: ${own}`,
    ),
    ...lines,
    ...Object.entries(status.gateway ?? {}).flatMap(([part, counters]) => {
      const counts = Object.entries(nonZero(counters)).map(pair => pair.join(' '))
      return counts.length === 0 ? [] : `  ${part}: ${counts.join(', ')}`
    }),
    `  arena: ${arena.blocksInUse} blocks in use, ${Math.round(arena.bytes / 1024 / 1024)} MiB`,
    ...(status.processors ?? []).map(processorLine),
  ]
}

/** The failed modules, and the text of the features. @param node - its name on the command line */
async function notesOn(features: Features, status: NodeStatus, node: string) {
  const texts = await Promise.all(toolHooks(features).flatMap(feature => feature.statusText?.(status) ?? []))
  const failures = (status.failedModules ?? []).map(one => ({
    message: formatFailure(one),
    hint: failureHint(one, node),
  }))
  const lines = texts.flatMap(text => text.lines ?? [])
  const listed = texts.flatMap(text => text.problems ?? [])
  const unhealthy: NonNullable<StatusText['warnings']> = Object.entries(status.unhealthyServices ?? {})
    .map(([name, problem]) => ({ message: `the service ${name} is unhealthy: ${problem}` }))
    .filter(({ message }) => !listed.includes(message))
  return {
    warnings: [...failures, ...unhealthy, ...texts.flatMap(text => text.warnings ?? [])],
    lines,
  }
}

function processorLine(processor: NonNullable<NodeStatus['processors']>[number]): string {
  const { index, packetsIn, packetsOut, connections, busySeconds, answers } = processor
  const work = `${packetsIn} packets in, ${packetsOut} out, ${counted(connections, 'connection')}, busy ${busySeconds.toFixed(1)} s`
  return `  thread ${index}: ${answers ? work : `does not answer; last seen with ${work}`}`
}

const sharingLine = (nodes: number): string =>
  `  shared process: ${counted(nodes, 'node')}; the CPU time in iperf and the memory in the metrics are those of the whole process`

const dnsText = ({ servers, search }: NodeStatus['dns']): string =>
  servers.join(', ') + (search.length === 0 ? '' : `; search ${search.join(', ')}`)

async function allNodes(invocation: Invocation): Promise<number | undefined> {
  const { out, host, signal } = invocation
  const queries = knownNodes(host.env).map(async name => {
    try {
      const status = await new ControlClient(resolveNode(name, host.env)).interruptedBy(signal).status()
      return { name, alive: true, status, trouble: null }
    } catch (error) {
      signal.throwIfAborted()
      // The node may be busy, paused, or owned by another user. It is dead only if nothing listens on its socket.
      const alive = !NODE_EXITED_CODES.includes((error as StackError).code)
      return { name, alive, status: null, trouble: (error as Error).message }
    }
  })
  const found = await out.waitFor('waiting for nodes to answer', Promise.all(queries))
  const nodes = found.map(({ name, alive, status }) => ({ name, alive, status }))
  const lines = (out.json ? [] : found).map(async ({ name, alive, status, trouble }) => {
    if (status === null) return `${name}: ${alive ? trouble : 'dead'}`
    const features = await invocation.host.features()
    const warnings = (await notesOn(features, status, name)).warnings.map(({ message }) => `; ${message}`)
    return `${name}: process ${status.pid}, up ${status.uptimeSeconds.toFixed(1)} s${warnings.join('')}`
  })
  out.report({ nodes }, (await Promise.all(lines)).join('\n') || 'no node is running')
  const verdicts = nodes.map(({ name: node, alive, status }) =>
    locateVerdict(
      { node },
      status?.verdict ?? (alive && status === null ? unreadVerdict(Date.now()) : CLEAN_VERDICT),
    ),
  )
  const failures = nodes.flatMap(
    ({ name: node, status }) => status?.failedModules?.map(one => ({ ...one, node })) ?? [],
  )
  const isShown = (one: Deviation): boolean => one.place === UNREAD_PLACE || matchesFailures(failures)(one)
  return showVerdict(out, uniteVerdicts(verdicts), verdictRules(invocation), isShown) && failures.length === 0
    ? undefined
    : EXIT_CHECK_FAILED
}

export const nodeStop: CommandRun = async invocation => {
  const { args, host, out, signal } = invocation
  // A node of any release can be stopped.
  const client = new ControlClient(
    resolveNode(args.required('NODE'), host.env),
    undefined,
    host.env,
  ).interruptedBy(signal)
  const { name } = await client.json<NodeStatus>('GET', '/status')
  await client.shutdown()
  await out.waitFor(`waiting for ${name} to end`, waitForExit(client, name, signal))
  out.report({ name, ended: true }, `${name} ended`)
}

/** A node removes its socket when it exits. The socket of a node on another machine is the launcher's, and stays. */
const isRunning = async (client: ControlClient): Promise<boolean> =>
  isRemoteNode(client.path) ? await client.isRunning() : existsSync(client.path)

/** Waits for a node to exit. @throws StackError `ERR_TIMED_OUT` */
async function waitForExit(client: ControlClient, name: string, signal: AbortSignal): Promise<void> {
  for (let waited = 0; await isRunning(client); waited += STOP_POLL_MS) {
    if (waited > STOP_TIMEOUT_MS)
      throw new StackError('ERR_TIMED_OUT', `${name} does not end`, {
        hint: 'it goes on stopping; a service may be waiting for its store or its tasks, which its log shows',
      })
    await delay(STOP_POLL_MS, undefined, { signal })
  }
}

function linkLine(link: NodeStatus['links'][number]): string {
  const { name, driver, addresses, modules, state, mtu = 1_500, mtu4, mtu6, dhcp = 'bound', upper } = link
  const parts = [
    link.hasHandshake === false ? `${state}, no handshake yet` : state,
    mtu !== 1_500 && `mtu ${mtu}`,
    mtu4 && `IPv4 mtu ${mtu4}`,
    mtu6 && `IPv6 mtu ${mtu6}`,
    addresses.join(', ') || (upper ? `below ${upper}` : 'no address'),
    dhcp !== 'bound' && `DHCP ${dhcp} (waits for a server)`,
    modules.length > 0 && `modules ${modules.join(', ')}`,
  ]
  return `  link ${name} (${driver}): ${parts.filter(Boolean).join('; ')}`
}
