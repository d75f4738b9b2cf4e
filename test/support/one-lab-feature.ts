/** A program that gives the core a feature which knows nothing of labs, and prints its key on each node of a lab. */

import * as v from 'valibot'
import { parseLab } from '../../src/lab/file/lab-file.ts'
import { unlinkedConfigOf } from '../../src/lab/file/namespace-wiring.ts'
import { InprocLab } from '../../src/lab/inproc/inproc-lab.ts'
import type { NodeFeature } from '../../src/node/node-feature.ts'

const greetingIn = (file: object): unknown => ('greeting' in file ? file.greeting : null)

const feature: NodeFeature = {
  name: 'greeting',
  // The check refuses its own result, as that of a duration or a size may.
  keys: {
    greeting: v.pipe(
      v.string(),
      v.transform(text => text.split(' ')),
    ),
  },
  check(config, say) {
    if (String(greetingIn(config)) === 'bye') say(['greeting'], 'that is no greeting')
  },
}

const features = [feature]
const topology = parseLab(features, 'lab.yaml', process.argv[2]!, { mode: 'inproc' })
const lab = await InprocLab.open(features, topology)
const inProcess = lab.names.map(name => greetingIn(lab.node(name).config))
await lab.close()
const inFiles = topology.nodes.map(node =>
  greetingIn(unlinkedConfigOf(features, topology, node, { control: false, ipc: '' })),
)
console.log(JSON.stringify({ inProcess, inFiles }))
