// Brings a lab up, or makes one that is up like its changed file, and kills itself without warning once the journal has so many entries, as a crash would.
// Usage: node crash-child.mjs FILE STATE ENTRIES

import { FEATURES } from '../../dist/features.js'
import { loadShim } from '../../dist/host/shim.js'
import { LabDirectory } from '../../dist/lab/lab-directory.js'
import { readLab } from '../../dist/lab/lab-file.js'
import { reconfigure } from '../../dist/lab/reconfigure.js'
import { bringUp } from '../../dist/lab/up.js'

const [file = '', state = '', entries = '0'] = process.argv.slice(2)
let left = Number(entries)

const topology = readLab(FEATURES, file, { running: name => new LabDirectory(name, state).readTopology() })
const act = new LabDirectory(topology.name, state).exists ? reconfigure : bringUp
await act(FEATURES, topology, {
  shim: loadShim(),
  state,
  onJournal: () => {
    if (left-- === 1) process.kill(process.pid, 'SIGKILL')
  },
})
// Nodes are children, and their ends are listened for.
process.exit(0)
