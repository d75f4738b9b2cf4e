/** A program that gives the core a single feature with lab events, and prints what becomes of the event in its arguments. */

import { parseLab } from '../../src/lab/file/lab-file.ts'
import { InprocLab } from '../../src/lab/inproc/inproc-lab.ts'
import type { LabFeature } from '../../src/lab/lab-feature.ts'
import { Player, type Plays, type ResultLine } from '../../src/lab/player/player.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'

class Naps extends Player {
  readonly plays: Plays = {
    nap: ({ forMs = 1_000 }) => {
      this.nap = this.world.delay(forMs).then(() => this.log('awake'))
    },
  }
  private nap: Promise<void> = Promise.resolve()

  override finish(): Promise<void> {
    return this.nap
  }

  override lines(): ResultLine[] {
    return [{ text: 'slept well', isProblem: false }]
  }
}

const feature: LabFeature = {
  name: 'greeting',
  events: {
    greet: {
      targets: ['node', 1],
      options: { with: /^[a-z]+$/ },
      load: async () => (event, lab, say) =>
        say(`${event.options['with']}, ${lab.node(event.targets[0]!).name}`),
    },
    nap: { targets: ['node', 1], lastsMs: 1_000 },
  },
  players: async () => [Naps],
}

const features = [feature]
const [mode, event] = process.argv.slice(2) as [string, string]
const file = { version: 1, name: 'x', mode, nodes: { a: {}, b: {} }, links: ['a -- b'] }
const topology = parseLab(features, 'f', JSON.stringify({ ...file, events: [{ 'at 1s': event }] }))
const say = console.log
if (mode === 'sim')
  say(JSON.stringify(await simulateLab(features, topology, { seconds: 2, say, onResult: say })))
else {
  const lab = await InprocLab.open(features, topology, { say })
  await lab.happen(event).finally(() => lab.close())
}
