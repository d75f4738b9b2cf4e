/** Opens or starts the feed of a lab of any kind. Each kind loads only its own code. */

import type { LabHandle } from '../../lab/kinds/lab-handle.ts'
import { type LabKind, labKind } from '../../lab/state/lab-kind.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import type { Feed } from './feed.ts'
import type { SimFeedOptions } from './sim-feed.ts'

const namespaceFeed = async (lab: LabHandle): Promise<Feed> =>
  new (await import('./namespace-feed.ts')).NamespaceFeed(lab.requireNamespaces())

const FEEDS: Readonly<Record<LabKind, (lab: LabHandle) => Promise<Feed>>> = {
  namespaces: namespaceFeed,
  share: namespaceFeed,
  'one-process': async ({ features, directory, topology }) =>
    (await import('./one-process-feed.ts')).oneProcessFeed(features, directory, topology),
  machines: async ({ features, directory, topology }) =>
    new (await import('./multi-machine-feed.ts')).MultiMachineFeed(features, directory, topology),
}

/** Follows a lab that is up. */
export const openFeed = (lab: LabHandle): Promise<Feed> => FEEDS[labKind(lab.topology)](lab)

export interface StartFeedOptions extends SimFeedOptions {
  /** Makes the feed of a simulation, in place of one that runs at a pace. */
  readonly simulate?: ((topology: Topology) => Promise<Feed>) | undefined
}

/** Makes a feed that runs the lab in this process. */
export async function startFeed(
  features: Features,
  topology: Topology,
  options: StartFeedOptions = {},
): Promise<Feed> {
  const { state = null, say = () => {}, simulate } = options
  if (!capabilitiesOf(topology).hasVirtualTime)
    return (await import('./inproc-feed.ts')).inprocFeed(features, topology, state, say)
  return simulate?.(topology) ?? (await import('./sim-feed.ts')).simFeed(features, topology, options)
}
