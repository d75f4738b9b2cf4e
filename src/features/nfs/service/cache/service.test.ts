// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Served } from '../../../../../test/support/nfs/served.ts'
import type { Files } from '../../client/index.ts'
import { CacheV1Client } from './cache-types.ts'

/** Nobody waits for that in a test. */
const LONG_MS = 3_600_000

let served: Served
let files: Files
let cache: CacheV1Client
let session: Uint8Array

beforeEach(async () => {
  served = await Served.start(LONG_MS)
  files = await served.connect()
  const holder = await served.connect()
  cache = new CacheV1Client(await holder.caller())
  session = (await cache.begin()).session
})
afterEach(() => served.end())

const root = async (): Promise<Uint8Array> => (await files.find('')).handle.data

describe('nfs/cache', () => {
  it('a change waits until the holder has given the file back, and nobody gets a lease meanwhile', async () => {
    const directory = await root()
    expect(await cache.hold(session, directory)).toBe(true)
    let isMade = false
    const making = files.mkdir('d').then(() => {
      isMade = true
    })
    const called = await cache.listen(session, 0)
    expect(called).toMatchObject({ isKnown: true, number: 1, files: [directory] })
    // An answer that was lost comes again.
    expect(await cache.listen(session, 0)).toEqual(called)
    expect(await cache.hold(session, directory)).toBe(false)
    expect(await files.list('')).toEqual([])
    expect(isMade).toBe(false)
    const listening = cache.listen(session, called.number, { stepsAside: true })
    await making
    expect(await cache.hold(session, directory)).toBe(true)
    await cache.end(session)
    expect(await listening).toMatchObject({ files: [] })
  })

  it('who ends, or made up a session, holds nothing', async () => {
    const directory = await root()
    expect(await cache.hold(new Uint8Array(16), directory)).toBe(false)
    expect(await cache.hold(session, new Uint8Array(28))).toBe(false)
    expect(await cache.hold(session, directory)).toBe(true)
    await cache.end(session)
    await files.mkdir('d')
    expect(await cache.listen(session, 0)).toMatchObject({ isKnown: false })
    expect((await files.list('')).map(({ name }) => name)).toEqual(['d'])
  })
})
