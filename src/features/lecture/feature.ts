/** Elections, fallacies and attacks, for teaching. */

import type { ProductFeature } from '../shared/product-feature.ts'
import { LECTURE_EVENTS } from './lab/events.ts'
import { election } from './service/declaration.ts'

export const lectureFeature: ProductFeature = {
  name: 'lecture',
  services: { election },
  effects: {
    writes: ['services.election.directory', 'services.election.name'],
    harmless: ['services.election.nominates'],
  },
  events: LECTURE_EVENTS,
  players: async () => (await import('./lab/players.ts')).PLAYERS,
  topics: { 'Learn and teach': ['election', 'course'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
}
