/** Elections, fallacies and attacks, for teaching. */

import type { LabPlugin } from '../../lab/plugin.ts'
import { LECTURE_EVENTS } from './lab/events.ts'
import { election } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    election: typeof election
  }
}

export const lecturePlugin: LabPlugin = {
  name: 'lecture',
  order: 50,
  services: { election },
  effects: {
    writes: ['services.election.directory', 'services.election.name'],
    harmless: ['services.election.nominates'],
  },
  events: LECTURE_EVENTS,
  players: async () => (await import('./lab/players.ts')).PLAYERS,
}
