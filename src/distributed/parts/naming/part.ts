/** Services by name, and the DNS server. */
import type { LabPart } from '../../../lab/part.ts'
import { names } from '../../service/naming/declaration.ts'
import { dns } from '../../service/naming/dns/declaration.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    names: typeof names
    dns: typeof dns
  }
}

export const namingPart: LabPart = {
  name: 'naming',
  order: 70,
  services: { names, dns },
  effects: { harmless: ['services.dns.domain'] },
}
