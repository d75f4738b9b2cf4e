/** Certificates, TLS, signed code and the authority. */
import type { LabPart } from '../../../lab/part.ts'

export const trustPart: LabPart = {
  name: 'trust',
  order: 10,
}
