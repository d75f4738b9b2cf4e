import { FEATURES } from '../../src/entry/features.ts'
import { inprocConfigOf, wiresOf } from '../../src/lab/file/inproc-wiring.ts'
import { namespaceConfigOf } from '../../src/lab/file/namespace-wiring.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'

const SOCKETS = { control: 'control', ipc: 'ipc' }

/** The files with which the mode starts its nodes. A simulation has no sockets. */
export function nodeFiles(lab: Topology): unknown {
  if (lab.mode !== 'netns')
    return lab.nodes.map(node =>
      inprocConfigOf(FEATURES, lab, node, wiresOf(lab), lab.mode === 'sim' ? null : SOCKETS),
    )
  const stacks = lab.nodes.filter(({ kind }) => kind !== 'linux')
  return stacks.map(node => namespaceConfigOf(FEATURES, lab, node, { sockets: SOCKETS, fabric: '/fabric' }))
}
