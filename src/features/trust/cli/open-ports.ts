/** The part of `putnext doctor` that says which ports of the running nodes are open to whom. */

import { knownNodes, resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import type { CommandHost } from '../../../tools/cli/output.ts'
import type { CertificateValidity, NodeAccess, PortAccess } from '../access.ts'

/** Longest wait for one node, in ms. */
const TIMEOUT_MS = 5_000

type DoctorNode = { readonly node: string } & (NodeAccess | { readonly error: string })
type Warning = readonly [text: string, remedy: string]

export async function openPorts({ host, out }: Invocation): Promise<{ fields: object; lines: string[] }> {
  const nodes = await queryNodes(host.env)
  return { fields: { nodes }, lines: nodeLines(nodes, text => out.style('yellow', text), out.columns) }
}

/** Asks all running nodes. Leaves out the sockets of nodes that were killed. */
export async function queryNodes(env: CommandHost['env']): Promise<DoctorNode[]> {
  const query = async (node: string): Promise<DoctorNode[]> => {
    try {
      const client = new ControlClient(resolveNode(node, env), TIMEOUT_MS)
      const access = await client.json<NodeAccess>('GET', '/access')
      return [{ node, ...access }]
    } catch (error) {
      const { cause, message } = error as Error & { readonly cause?: NodeJS.ErrnoException }
      return cause?.code === 'ECONNREFUSED' || cause?.code === 'ENOENT' ? [] : [{ node, error: message }]
    }
  }
  try {
    return (await Promise.all(knownNodes(env).map(query))).flat()
  } catch {
    // The check of the state directory reports that it cannot be read.
    return []
  }
}

/** Nodes with the same ports and rules share one table. */
export function nodeLines(
  nodes: readonly DoctorNode[],
  warning: (text: string) => string,
  width = Infinity,
): string[] {
  const tables = new Map<string, string[]>()
  for (const one of nodes) {
    const table = 'error' in one ? `did not report its ports: ${one.error}` : formatPortTable(one, width)
    tables.getOrInsert(table, []).push(one.node)
  }
  const warnings = nodes.flatMap(one => ('error' in one ? [] : warningsOf(one.node, one)))
  return [
    ...[...tables].flatMap(([table, names]) => ['', `${names.join(', ')}: ${table}`]),
    ...warnings.flatMap(([text, remedy]) => ['', `${warning('warning')}  ${text}`, `         -> ${remedy}`]),
  ]
}

function warningsOf(node: string, access: NodeAccess): Warning[] {
  const warnings = access.certificates.filter(each => each.isNearEnd).map(each => expiryWarning(node, each))
  // The lines above cover expiry.
  const problem = access.certificateProblem
  if (problem && !problem.fault.endsWith('expired'))
    warnings.push([`${node}: ${problem.message}`, problem.hint])
  const around = callersBypassingStore(access.ports)
  if (around.length > 0)
    warnings.push([
      `${node}: trust.allow.store leaves out ${around.join(', ')}, whose jobs can still use the store with this node's identity`,
      'in trust.allow.jobs, list only callers that may use the store',
    ])
  const wildcards = centreWildcards(access.ports)
  if (wildcards.length > 0)
    warnings.push([
      `${node}: ${wildcards.join(', ')} can change the centre's records, through a job on this node or through trust.allow.centre-keys`,
      'run no jobs on a centre, and list only the centres and group:root in trust.allow.centre-keys',
    ])
  return warnings
}

/** The callers that may run jobs on a node, although its store's rule does not list them. */
function callersBypassingStore(ports: readonly PortAccess[]): string[] {
  const [store, jobs = []] = ['store', 'jobs'].map(name => ports.find(one => one.service === name)?.callers)
  if (store === undefined || store.includes('anyone')) return []
  const admitsMembers = store.includes('node:*') && store.includes('person:*')
  return jobs.filter(
    caller =>
      !store.includes(caller) &&
      !store.includes(caller.replace(/:.*/, ':*')) &&
      !(admitsMembers && caller.startsWith('group:')),
  )
}

/** The wildcards in the rules that give the rights of this node's centre in its store. */
function centreWildcards(ports: readonly PortAccess[]): string[] {
  const sealed = ports.filter(({ state }) => state === 'sealed')
  if (!sealed.some(({ service }) => service === 'centre')) return []
  const callers = sealed.flatMap(one =>
    ['centre-keys', 'jobs', 'mapreduce'].includes(one.service) ? one.callers : [],
  )
  return [...new Set(callers)].filter(caller => caller === 'anyone' || caller.endsWith(':*'))
}

function formatPortTable({ trust, ports, plain }: NodeAccess, width: number): string {
  const leavesOutNodes = ports.some(
    ({ state, callers }) => state === 'sealed' && !callers.includes('node:*') && !callers.includes('anyone'),
  )
  const rows = ports.map(one => [`  ${one.service}`, formatEndpoint(one), callersText(one)])
  return [
    `mTLS ("trust") is ${trust ? 'on' : 'off'}${ports.length === 0 ? ', and no service has a port' : ''}`,
    ...(rows.length === 0 ? [] : [tableText(rows, width, { hasHead: false })]),
    ...(leavesOutNodes ? ['  each service also admits the node itself'] : []),
    ...(plain.length === 0 ? [] : [`  the node connects to these servers without TLS: ${plain.join(', ')}`]),
  ].join('\n')
}

const formatEndpoint = ({ protocol, transport, port, kernel, address }: PortAccess): string =>
  `${port}/${transport ?? protocol}${kernel !== null ? ` on the kernel's ${kernel}` : address ? ` on the node's ${address}` : ''}`

function callersText({ service, state, callers, from }: PortAccess): string {
  switch (state) {
    case 'sealed':
      return `TLS, for ${callers.join(', ') || 'no caller'}${from === undefined ? '' : `, from ${['the node itself', 'its members', ...from].join(', ')}`}`
    case 'open':
      return `open to ${callers.includes('anyone') ? 'anyone who reaches it' : callers.join(', ')}, in plain text`
    case 'tunnel':
      return `encrypted, for ${callers.join(', ')}`
    case 'closed':
      return 'closed, because it cannot use TLS'
    case 'forwarded':
      return service === 'published'
        ? 'forwarded to the node, where a guarded service admits this user, root and its own "from"'
        : 'forwarded to the backends, which control access'
  }
}

const REMEDIES = {
  own: 'check that the node can reach its CA, or issue a new certificate with "putnext ca issue"',
  authority: 'issue a new certificate for the CA, and then a new one for the node',
  root: 'create a new root certificate, and add it to trust.root of all nodes',
} as const

function expiryWarning(node: string, { role, name, leftMs }: CertificateValidity): Warning {
  const minutes = Math.ceil(Math.abs(leftMs) / 60_000)
  const time =
    minutes < 120
      ? `${minutes} min`
      : minutes < 2_880
        ? `${Math.floor(minutes / 60)} h`
        : `${Math.floor(minutes / 1_440)} days`
  return [
    `${node}: the certificate of ${name} ${leftMs < 0 ? `expired ${time} ago` : `expires in ${time}`}`,
    REMEDIES[role],
  ]
}
