/** The attacks that the lab event `attack` plays, by name. */
import type { Attack } from './bank.ts'
import { flood } from './flood.ts'
import { expiredCertificate, manInTheMiddle, stolenTicket } from './impostors.ts'
import { eavesdropper, replay } from './wiretap.ts'

export const attacks = {
  eavesdropper,
  replay,
  'man-in-the-middle': manInTheMiddle,
  'expired-certificate': expiredCertificate,
  'stolen-ticket': stolenTicket,
  flood,
} satisfies Record<string, Attack>
