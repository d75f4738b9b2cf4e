/** Refuses a running lab of a release that is too old. Only `lab down` and `lab prune` work on one. */
import { readLabOrigin } from '../../node/base/lab-origin.ts'
import { isTooOld, PeerTooOldError, UPGRADE_HINT } from '../../stack/base/too-old.ts'
import { capabilitiesOf } from '../topology/mode.ts'
import type { Topology } from '../topology/topology.ts'
import { JOURNAL_VERSION, type JournalSummary, readSummary } from './journal.ts'
import type { LabDirectory } from './lab-directory.ts'

/** Most nodes that are asked for their version. */
const QUERIED_MAX = 3

/** A lab of 0.7.0 in one process does not record its release, but its stacks report it. */
async function reportedVersion(
  directory: LabDirectory,
  { nodes }: Topology,
  { paused, stopped }: JournalSummary,
): Promise<string | undefined> {
  const { ControlClient } = await import('../../node/control/client.ts')
  const running = nodes.filter(
    ({ name, kind }) => kind !== 'linux' && !paused.has(name) && !stopped.has(name),
  )
  for (const { name } of running.slice(0, QUERIED_MAX)) {
    const version = await new ControlClient(directory.socket(name)).release().catch(() => undefined)
    if (version !== undefined) return version
  }
  return undefined
}

/** @throws StackError `ERR_NOT_SUPPORTED` */
export async function refuseOldLab(directory: LabDirectory, topology: Topology | null): Promise<void> {
  if (topology === null) return
  const summary = readSummary(directory.journal)
  if (!summary.up) return
  const peer = `the lab ${directory.lab}`
  const restart = `run "putnext lab down ${directory.lab}", and bring it up again`
  // Up to 0.7.0, the links of a lab in namespaces ended at a kernel beside each stack.
  if (capabilitiesOf(topology).hasNamespaces && summary.version < JOURNAL_VERSION)
    throw new PeerTooOldError(peer, undefined, restart)
  const version =
    readLabOrigin(directory.path)?.putnext ?? (await reportedVersion(directory, topology, summary))
  if (version !== undefined && isTooOld(version))
    throw new PeerTooOldError(peer, version, `${restart}. To keep a lab running, ${UPGRADE_HINT}`)
}
