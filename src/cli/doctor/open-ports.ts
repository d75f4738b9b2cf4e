/** The part of `putnext doctor` that says which ports of the running nodes are open to whom. */
import type { CertificateLife, NodeAccess, PortAccess } from '../../node/access.ts'
import { ControlClient } from '../../node/control-client.ts'
import { knownNodes, resolveNode } from '../../node/state-dir.ts'
import type { CommandHost } from '../command-host.ts'

/** Longest wait for one node, in ms. */
const ANSWER_MS = 5_000

export type DoctorNode = { readonly node: string } & (NodeAccess | { readonly error: string })

/** Asks all running nodes. Leaves out the sockets of nodes that were killed. */
export async function askNodes(env: CommandHost['env']): Promise<DoctorNode[]> {
  const ask = async (node: string): Promise<DoctorNode[]> => {
    try {
      const client = new ControlClient(resolveNode(node, env), ANSWER_MS)
      return [{ node, ...(await client.json<NodeAccess>('GET', '/access')) }]
    } catch (error) {
      const { cause, message } = error as Error & { readonly cause?: NodeJS.ErrnoException }
      return cause?.code === 'ECONNREFUSED' || cause?.code === 'ENOENT' ? [] : [{ node, error: message }]
    }
  }
  try {
    return (await Promise.all(knownNodes(env).map(ask))).flat()
  } catch {
    // The check of the state directory reports that it cannot be read.
    return []
  }
}

/** Nodes with the same ports and rules share one table. */
export function nodeLines(nodes: readonly DoctorNode[], warning: (text: string) => string): string[] {
  const tables = new Map<string, string[]>()
  for (const one of nodes) {
    const table = 'error' in one ? `cannot be asked: ${one.error}` : tableOf(one)
    tables.set(table, [...(tables.get(table) ?? []), one.node])
  }
  const ending = nodes.flatMap(one =>
    'error' in one
      ? []
      : one.certificates.filter(each => each.isNearEnd).map(each => endText(one.node, each)),
  )
  return [
    ...[...tables].flatMap(([table, names]) => ['', `${names.join(', ')}: ${table}`]),
    ...ending.flatMap(([text, remedy]) => ['', `${warning('warning')}  ${text}`, `         -> ${remedy}`]),
  ]
}

function tableOf({ trust, ports, plain }: NodeAccess): string {
  const rows = ports.map(one => [one.service, placeOf(one), callersText(one)] as const)
  const widths = [0, 1].map(column => Math.max(...rows.map(row => row[column]!.length)))
  return [
    `${trust ? 'with' : 'without'} trust${ports.length === 0 ? ', no ports' : ''}`,
    ...rows.map(
      ([name, place, text]) => `  ${name.padEnd(widths[0]!)}  ${place.padEnd(widths[1]!)}  ${text}`,
    ),
    ...(plain.length === 0 ? [] : [`  calls without TLS: ${plain.join(', ')}`]),
  ].join('\n')
}

const placeOf = ({ protocol, port, kernel }: PortAccess): string =>
  `${port}/${protocol}${kernel === null ? '' : ` on the kernel's ${kernel}`}`

function callersText({ state, callers }: PortAccess): string {
  switch (state) {
    case 'sealed':
      return `TLS, for ${callers.join(', ') || 'no caller'}`
    case 'open':
      return 'open to anyone who reaches it, in plain text'
    case 'closed':
      return 'closed: it cannot have TLS'
    case 'forwarded':
      return 'passed on to the backends, which decide'
  }
}

const REMEDIES = {
  own: 'check that the node reaches its authority, or replace the files: "putnext ca issue"',
  authority: 'issue a new certificate for the authority, and then for the node',
  root: 'make a new root, and add it to trust.root of all nodes',
} as const

function endText(node: string, { role, name, leftMs }: CertificateLife): [text: string, remedy: string] {
  const minutes = Math.ceil(Math.abs(leftMs) / 60_000)
  const time =
    minutes < 120
      ? `${minutes} min`
      : minutes < 2_880
        ? `${Math.floor(minutes / 60)} h`
        : `${Math.floor(minutes / 1_440)} days`
  return [
    `${node}: the certificate of ${name} ${leftMs < 0 ? `ended ${time} ago` : `ends in ${time}`}`,
    REMEDIES[role],
  ]
}
