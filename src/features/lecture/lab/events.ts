/** Lab events: elections, and the stories that simulated labs can play. */

import type { LabActions } from '../../../lab/lab-feature.ts'
import type { PartActions } from '../../../lab/topology/topology.ts'

/** The fallacies of distributed computing that the lab event `believe` can play, each with the roles of its nodes. */
export const FALLACIES = {
  reliable: ['a client', 'a server'],
  latency: ['a client', 'a store'],
  bandwidth: ['a camera', 'a screen'],
  secure: ['an owner', 'a forger', 'a store'],
  topology: ['a client', 'a store', 'a server', 'the place where that moves'],
  administrator: ['an administrator', 'another one', 'a store'],
  cost: ['a sensor', 'a server'],
  homogeneous: ['a sensor', 'a server'],
} as const satisfies Readonly<Record<string, readonly string[]>>

export type FallacyName = keyof typeof FALLACIES

/** The attacks that the lab event `attack` can play, with a client, an attacker and a bank. */
const ATTACKS = [
  'eavesdropper',
  'replay',
  'man-in-the-middle',
  'expired-certificate',
  'stolen-ticket',
  'flood',
] as const

export type AttackName = (typeof ATTACKS)[number]

/** Maximum calls, guesses or changes per story. */
const TIMES_MAX = 10_000

export const LECTURE_EVENTS: LabActions<PartActions['lecture']> = {
  elect: { targets: ['node', 1], isProgram: true, after: 'commit' },
  believe: {
    targets: ['nodes', 2],
    options: { that: /^/, times: /^[1-9]\d{0,4}$/ },
    isProgram: true,
    after: 'reload',
    check({ targets, options: { that, times = '1' } }) {
      const names = Object.keys(FALLACIES)
      if (that === undefined || !names.includes(that))
        throw new RangeError(`believe: say what, as in "that=reliable"; there are ${names.join(', ')}`)
      const parts = FALLACIES[that as FallacyName]
      if (targets.length !== parts.length)
        throw new RangeError(`believe that=${that} takes ${parts.length} nodes: ${parts.join(', ')}`)
      if (Number(times) > TIMES_MAX) throw new RangeError(`believe: "times" is at most ${TIMES_MAX}`)
    },
  },
  attack: {
    targets: ['node', 3],
    options: { that: /^/ },
    isProgram: true,
    check({ options: { that } }) {
      if (!ATTACKS.includes(that as AttackName))
        throw new RangeError(`attack: say which, as in "that=replay"; there are ${ATTACKS.join(', ')}`)
    },
  },
}
