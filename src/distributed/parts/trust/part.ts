/** Certificates, TLS, signed code and the authority. */
import type { LabPart } from '../../../lab/part.ts'
import { authority } from '../../service/authority/declaration.ts'
import { gateHooks } from './gate-hooks.ts'
import { trustSchema } from './options.ts'
import { checkRules } from './trust-rules.ts'

declare module '../../../node/config/schema.ts' {
  interface PartKeys {
    trust: typeof trustSchema
  }
}

declare module '../../../node/config/services.ts' {
  interface Services {
    authority: typeof authority
  }
}

export const trustPart: LabPart = {
  name: 'trust',
  order: 10,
  keys: { trust: trustSchema },
  keysBefore: 'services',
  check: checkRules,
  warnings: ({ trust }) =>
    trust?.authority !== undefined && trust.certificate.includes('-----BEGIN ')
      ? ['trust.certificate is PEM text, so a restart forgets renewals and revocations: use a file']
      : [],
  aroundServices: gateHooks,
  services: { authority },
  effects: {
    writes: ['services.authority.directory'],
    choosesWork: ['trust.plain'],
    harmless: ['services.authority.certificate', 'services.authority.key'],
  },
}
