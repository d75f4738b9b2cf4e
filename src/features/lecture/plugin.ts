/** Elections, fallacies and attacks, for teaching. */

import { declareFeature } from '../shared/declare-feature.ts'
import { LECTURE_EVENTS } from './lab/events.ts'
import { election } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    election: typeof election
  }
}

export const lectureFeature = declareFeature({
  name: 'lecture',
  services: { election },
  effects: {
    writes: ['services.election.directory', 'services.election.name'],
    harmless: ['services.election.nominates'],
  },
  events: LECTURE_EVENTS,
  players: async () => (await import('./lab/players.ts')).PLAYERS,
  topics: { 'Simulation and teaching': ['election', 'course'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
})
