import { describe, expect, it } from 'vitest'
import { startSimulation } from '../../../../test/support/sim/simulation.ts'
import { parseCertificates } from '../../../distributed/trust/certificates/certificate.ts'
import { parseLab } from '../../../entry/lab.ts'

const LAB = `version: 1
name: shop
mode: sim
expect: [ignored]
trust: { allow: { echo: [node:a], store: [node:*] } }
audit: { directory: audit }
nodes:
  a: { ports: ["8080:80"] }
  b: { trust: { lifetime: 30s, allow: { echo: [anyone] } } }
  spy: { trust: false }
links: [a -- b, b -- spy]
`

describe('trust in a lab file', () => {
  it('certifies each node at each start, in virtual time, for all its names', async () => {
    const simulation = await startSimulation(parseLab('shop.yaml', LAB), {
      log() {},
      isSilent: true,
    })
    const trustOf = (name: string) => simulation.lab.node(name).config.trust
    const leafOf = (name: string) => parseCertificates(trustOf(name)!.certificate)[0]!
    const startMs = simulation.lab.node('b').runtime.wallMs()
    expect(leafOf('a').dnsNames).toEqual(['a', 'a.shop', 'localhost'])
    expect(leafOf('b').addresses).toEqual(expect.arrayContaining(['10.77.2.2', 'fd77:2::2', '10.76.0.2']))
    expect(trustOf('b')!.allow).toEqual({ echo: ['anyone'], store: ['node:*'] })
    expect(trustOf('spy')).toBeUndefined()
    expect(leafOf('b').untilMs).toBe(startMs + 30_000)
    await simulation.runTo(60_000)
    await simulation.lab.happen('restart b')
    expect(leafOf('b').untilMs).toBe(startMs + 90_000)
    expect(simulation.lab.node('b').audit!.log.head.number).toBeGreaterThan(1)
    expect(simulation.lab.node('spy').audit).toBeNull()
    await simulation.end()
  })

  it.each([
    ['lifetime: 30s', 'lifetime: soon', 'must be a time as 30s'],
    ['node:a', 'a', 'must be node:NAME'],
    [/^trust.*\n|trust: . lifetime.*(?=.$)/gm, '', 'signed with the certificate of a stack'],
  ])('refuses %s replaced by %s', (right, wrong, message) => {
    expect(() => parseLab('shop.yaml', LAB.replace(right, wrong))).toThrow(message)
  })
})
