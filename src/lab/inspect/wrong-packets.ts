/** Asks a lab with `verify: true` for the modules that made wrong packets. */
import { ControlClient } from '../../node/control/client.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { FABRIC, type Topology } from '../topology/topology.ts'

/** Longest wait for a node's answer, in ms. */
const REPLY_TIMEOUT_MS = 2_000

export interface BlamedModule {
  readonly node: string
  /** Stream and module, as `eth0/nat`. */
  readonly module: string
  readonly packets: number
  /** The reason in its latest event; '' if the node does not report one. */
  readonly reason: string
}

async function blamedOn(directory: LabDirectory, node: string): Promise<BlamedModule[]> {
  const { streams } = await new ControlClient(directory.socket(node), REPLY_TIMEOUT_MS).plumbing()
  return streams.flatMap(({ name, instances }) =>
    instances.flatMap(({ label, counters: { 'wrong-packets': packets }, wrongPacket: reason = '' }) =>
      packets ? { node, module: `${name}/${label}`, packets, reason } : [],
    ),
  )
}

export async function queryWrongPackets(
  directory: LabDirectory,
  { nodes, code }: Topology,
): Promise<{ wrongPackets?: BlamedModule[] }> {
  const verifying = [...nodes, { ...code, name: FABRIC }].filter(({ verify }) => verify)
  const found = await Promise.all(verifying.map(({ name }) => blamedOn(directory, name).catch(() => [])))
  return verifying.length === 0 ? {} : { wrongPackets: found.flat() }
}
