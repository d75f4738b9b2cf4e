/** The names of the stories that simulated labs can play. */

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
export const ATTACKS = [
  'eavesdropper',
  'replay',
  'man-in-the-middle',
  'expired-certificate',
  'stolen-ticket',
  'flood',
] as const

export type AttackName = (typeof ATTACKS)[number]

/** Maximum calls, guesses or changes per story. */
export const TIMES_MAX = 10_000
