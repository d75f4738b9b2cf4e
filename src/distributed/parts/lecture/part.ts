/** Elections, fallacies and attacks, for teaching. */
import type { LabPart } from '../../../lab/part.ts'
import { election } from '../../service/election/declaration.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    election: typeof election
  }
}

export const lecturePart: LabPart = {
  name: 'lecture',
  order: 50,
  services: { election },
  effects: {
    writes: ['services.election.directory', 'services.election.name'],
    harmless: ['services.election.nominates'],
  },
}
