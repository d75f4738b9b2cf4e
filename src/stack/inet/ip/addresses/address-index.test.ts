import { expect, it } from 'vitest'
import { seedsOf } from '../../../../../test/support/run-size.ts'
import { parseAddress, parsePrefix } from '../../../base/address/address.ts'
import { Prng } from '../../../base/prng.ts'
import type { Ip } from '../ip.ts'
import { selectAmongAll, selectSource } from '../routing/source-selection.ts'
import { AddressTable, KIND_LOCAL } from './addresses.ts'
import type { IpInterface } from './interfaces.ts'
import { makeLan } from './lan.ts'

it.each(seedsOf(4))('the index of addresses answers as a plain scan does, seed %i', seed => {
  const random = new Prng(seed)
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!
  const host = (): string =>
    pick([
      `${pick(['10.0', '169.254'])}.${pick([0, 1, 255])}.${pick([0, 1, 2, 3, 255])}`,
      `${pick(['fe80:0', '2001:1', '2001:2', 'fd00:1'])}::${pick([0, 1, 4, 5])}`,
    ])
  const lengthFor = (text: string): number => pick(text.includes(':') ? [16, 64, 126, 128] : [16, 24, 30, 32])
  const advertised = {
    sources: [{ words: parseAddress('2001:1::1')!.words, isDeprecated: true, routers: [] }],
  }
  const interfaces = [1, 2, 3].map(
    zone =>
      ({ name: `l${zone}`, zone, loopback: false, lanLength: null, advertised }) as unknown as IpInterface,
  )
  const addresses = new AddressTable()
  const plain: AddressTable = Object.create(addresses, { under: { value: () => addresses.all } })
  const kinds = new Set<number>()
  for (let step = 0; step < 700; step++) {
    const [link, text, own] = [pick(interfaces), host(), addresses.all[random.below(60)]]
    try {
      if (step % 97 === 0) addresses.removeAll(link)
      else if (step % 301 === 0)
        makeLan({ interfaces, addresses } as unknown as Ip, link.name, pick([16, 23]))
      else if (own === undefined) addresses.add(link, parsePrefix(`${text}/${lengthFor(text)}`)!)
      else if (step % 2 === 0) addresses.remove(own.interface, own.prefix.address)
      else addresses.resize(own.interface, { ...own.prefix, length: own.prefix.length - 1 })
    } catch (error) {
      expect(['ERR_BAD_ADDRESS', 'ERR_ADDR_IN_USE']).toContain((error as { code?: string }).code)
    }
    for (let look = 0; look < 4; look++) {
      const { family, words } = parseAddress(host())!
      const [w0, w1, w2, w3] = words
      const zoned = [w0, w0 >>> 16 === 0xfe80 ? random.below(4) : w1, w2, w3] as const
      const answersOf = (table: AddressTable): string =>
        [
          table.kindOf(...zoned),
          table.isAnycast(...zoned),
          table.ownerOf(...zoned)?.name,
          addresses.all.indexOf(table.subnetOf(w3)!),
        ].join()
      expect(answersOf(addresses)).toBe(answersOf(plain))
      const kind = addresses.kindOf(...zoned)
      kinds.add(kind)
      if (kind === KIND_LOCAL) continue
      const source = selectSource(addresses.all, family, words, link)
      expect(selectAmongAll(addresses, family, words, link, null)).toBe(source)
    }
  }
  expect(kinds.size).toBe(3)
})
