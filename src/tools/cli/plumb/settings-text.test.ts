import { describe, expect, it } from 'vitest'
import type { InstanceView } from '../../../node/plumbing/plumbing.ts'
import { formatSettings } from './settings-text.ts'

const textOf = (settings: unknown, module = 'mine', isVerbose = false): string =>
  formatSettings({ module, settings } as InstanceView, isVerbose)

describe('the settings of a module', () => {
  it.each([
    [{ limit: 500, ports: [1, 2], none: [] }, 'limit=500 ports=1,2'],
    [{ peers: [{ name: 'a b' }], key: null }, 'peers.0.name="a b" key=null'],
    [{ title: '\x1b[2J' }, 'title="\\u001b[2J"'],
    [7, '7'],
  ])('%j is %s', (settings, text) => expect(textOf(settings)).toBe(text))

  it('names the direction of an impairment only if the two differ', () => {
    const out = { delay: '10ms' }
    expect(textOf({ direction: 'both', out, in: out, match: [], waiting: {} }, 'impair')).toBe('delay=10ms')
    expect(textOf({ direction: 'both', out, in: {}, match: [] }, 'impair')).toBe('out.delay=10ms')
  })

  it("keeps ether's addresses and neighbours for --verbose", () => {
    const settings = { mac: '02:00:00:00:00:01', nameServers: [], neighbours: [{ state: 'stale' }] }
    expect(textOf(settings, 'ether')).toBe('mac=02:00:00:00:00:01')
    expect(textOf(settings, 'ether', true)).toContain('neighbours.0.state=stale')
  })

  it('shortens a rate without rounding it', () => {
    const settings = { out: { rate: '20000000bit' }, in: { rate: '1500000bit' } }
    expect(textOf(settings, 'impair')).toBe('out.rate=20mbit in.rate=1500kbit')
  })

  it('leaves out only whole settings, and says so', () => {
    const settings = { a: 1, long: 'x'.repeat(300), b: 2 }
    expect(textOf(settings)).toBe('a=1 b=2 (1 more with --verbose)')
    expect(textOf(settings, 'mine', true)).toBe(`a=1 long=${settings.long} b=2`)
  })
})
