/** The process for `routing: shortest`. Its arguments are the lab's name and the state directory. */
import { setTimeout as delay } from 'node:timers/promises'
import { NamespaceRouter } from '../lab/netns/router.ts'
import { RunningLab } from '../lab/netns/running-lab.ts'
import { readSummary } from '../lab/state/journal.ts'
import { LabDirectory } from '../lab/state/lab-directory.ts'
import { isAlive } from '../lab/state/marks.ts'
import { loadShim } from '../stack/host/shim.ts'
import { FEATURES } from './features.ts'

const [name = '', state] = process.argv.slice(2)

function isComingUp(): boolean {
  const { up, owner } = readSummary(new LabDirectory(name, state).journal)
  return !up && owner !== null && isAlive(owner)
}

// With a handler, the signal cannot end the process while only some kernels have their new routes.
process.on('SIGTERM', () => process.exit())
while (isComingUp()) await delay(50)
new NamespaceRouter(new RunningLab(FEATURES, name, loadShim(), state), text =>
  process.stderr.write(`${text}\n`),
).start()
