import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { storeAddresses } from './store-address.ts'

describe('cli/store-address', () => {
  const env = { PUTNEXT_STATE_DIR: mkdtempSync(join(tmpdir(), 'putnext-address-')) }
  writeFileSync(join(env.PUTNEXT_STATE_DIR, 'db.shop.sock'), '')
  afterAll(() => rmSync(env.PUTNEXT_STATE_DIR, { recursive: true }))

  it.each([
    ['10.0.0.1', ['10.0.0.1 7']],
    ['10.0.0.1:80,db.example', ['10.0.0.1 80', 'db.example 7']],
    ['db:80', ['db 80']],
    ['fd00::1,[fd00::2]:80,[::1]', ['fd00::1 7', 'fd00::2 80', '::1 7']],
  ])('%s', (text, expected) => {
    expect(storeAddresses(text, 7, env)?.map(({ address, port }) => `${address} ${port}`)).toEqual(expected)
  })

  it.each(['n1', 'lab/n.1', './n1', 'n1.sock', 'db.shop'])('%s is a node', text => {
    expect(storeAddresses(text, 7, env)).toBeNull()
  })

  it.each([
    ['10.0.0.1:x', 'is not a port'],
    ['10.0.0.1,', 'an address is missing'],
    ['http://10.0.0.1:2379', 'is a URL'],
  ])('%s is refused', (text, message) => {
    expect(() => storeAddresses(text, 7, env)).toThrow(message)
  })
})
