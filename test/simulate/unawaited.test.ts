/** With default settings, a fault finds a program that acknowledges a change before its write or sync is complete. */
import dgram from 'node:dgram'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { type Sim, type SimHost, type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const IDLE = join(import.meta.dirname, 'idle-host.mjs')
const ORDER = 'one tea'

/** Saves the order, and passes its last step through `last`, which may drop the promise. */
type Save = (path: string, last: (step: Promise<unknown>) => unknown) => Promise<unknown>

const withHandle =
  (call: 'sync' | 'datasync'): Save =>
  async (path, last) => {
    const file = await fs.promises.open(path, 'a')
    await file.write(ORDER)
    return last(file[call]())
  }

const withCallback =
  (call: 'fsync' | 'fdatasync'): Save =>
  async (path, last) => {
    const fd = fs.openSync(path, 'a')
    fs.writeSync(fd, ORDER)
    return last(promisify(fs[call])(fd))
  }

const SAVES: Record<string, Save> = {
  sync: withHandle('sync'),
  datasync: withHandle('datasync'),
  fsync: withCallback('fsync'),
  fdatasync: withCallback('fdatasync'),
  writeFile: async (path, last) => last(fs.promises.writeFile(path, ORDER, { flush: true })),
  'writeFile with a callback': async (path, last) =>
    last(promisify(fs.writeFile)(path, ORDER, { flush: true })),
  stream: async (path, last) => {
    const stream = fs.createWriteStream(path, { flush: true })
    await once(stream.end(ORDER), 'finish')
    return last(once(stream, 'close'))
  },
  folder: async (path, last) => {
    await fs.promises.writeFile(`${path}.new`, ORDER, { flush: true })
    await fs.promises.rename(`${path}.new`, path)
    const folder = await fs.promises.open(dirname(path))
    return last(folder.sync())
  },
}

/** Ways to make the shop save, which return when it has acknowledged. */
const ASKS = {
  run: (_sim, shop, save) => shop.run(save),
  async http(sim, shop, save) {
    await shop.run(async () => {
      const server = http.createServer((_, response) => void save().then(() => response.end('ok')))
      await once(server.listen(80), 'listening')
    })
    const till = await sim.host('till', IDLE)
    await till.run(async () => (await fetch('http://shop')).text())
  },
  async udp(sim, shop, save) {
    await shop.run(async () => {
      const socket = dgram.createSocket('udp4')
      socket.on('message', (_, { port, address }) => void save().then(() => socket.send('ok', port, address)))
      await once(socket.bind(53), 'listening')
    })
    const till = await sim.host('till', IDLE)
    await till.run(async () => {
      const socket = dgram.createSocket('udp4')
      socket.send('order', 53, 'shop')
      await once(socket, 'message')
    })
  },
} satisfies Record<string, (sim: Sim, shop: SimHost, save: () => Promise<unknown>) => Promise<unknown>>

/** @returns for each seed, whether the shop's file has the order after `act` */
async function keeps(
  options: SimulateOptions,
  act: (sim: Sim, shop: SimHost, path: string) => Promise<unknown>,
): Promise<boolean[]> {
  const runs = await simulate({ record: false, ...options }, async sim => {
    const shop = await sim.host('shop', IDLE)
    const path = join(shop.folder, 'orders')
    fs.writeFileSync(path, '')
    await act(sim, shop, path)
    await shop.restart()
    return fs.readFileSync(path, 'utf8') === ORDER
  })
  return runs.map(({ value }) => value)
}

describe.each([
  ['run', {}],
  ['http', {}],
  ['http', { link: { delay: '80ms', jitter: '10ms' } }],
  ['udp', { link: { delay: '20ms' } }],
] as const)('a power-off after an acknowledgement by %s, with %j', (ask, options) => {
  it.each(Object.keys(SAVES))('loses the data only if the last step is not awaited: %s', async way => {
    const saveAndLosePower = (more: SimulateOptions, last: Parameters<Save>[1]) =>
      keeps({ ...options, ...more }, async (sim, shop, path) => {
        await ASKS[ask](sim, shop, () => SAVES[way]!(path, last))
        await shop.powerOff()
      })
    expect(await saveAndLosePower({}, () => {})).toEqual([false])
    expect(await saveAndLosePower({ seeds: 4 }, step => step)).not.toContain(false)
  })
})

describe('a sync', () => {
  it('takes 1 to 5 ms on a host, and no time in the test function', () =>
    simulate({ record: false, seeds: 8 }, async sim => {
      const shop = await sim.host('shop', IDLE)
      const save = () => SAVES['writeFile']!(join(shop.folder, 'orders'), step => step)
      const before = sim.now
      await save()
      expect(sim.now).toBe(before)
      await shop.run(save)
      expect(sim.now - before).toBeGreaterThanOrEqual(1)
      expect(sim.now - before).toBeLessThanOrEqual(5)
    }))

  it('reports its error', () =>
    simulate({ record: false }, async sim => {
      const shop = await sim.host('shop', IDLE)
      const synced = shop.run(() => promisify(fs.fsync)(2 ** 30))
      await expect(synced).rejects.toMatchObject({ code: 'EBADF' })
    }))

  it('completes although nothing awaits it', async () => {
    const kept = await keeps({ seeds: 4 }, async (sim, shop, path) => {
      await shop.run(() => SAVES['sync']!(path, () => {}))
      await sim.sleep(10)
      await shop.powerOff()
    })
    expect(kept).not.toContain(false)
  })

  it.each(['file', 'folder'])('of a %s does not cover a later change', async kind => {
    const kept = await keeps({ seeds: 12 }, async (_, shop, path) => {
      await shop.run(async () => {
        fs.writeFileSync(`${path}.new`, ORDER, { flush: true })
        const synced = (await fs.promises.open(kind === 'file' ? path : shop.folder)).sync()
        await new Promise(resolve => setTimeout(resolve, 1))
        if (kind === 'file') fs.appendFileSync(path, ORDER)
        else fs.renameSync(`${path}.new`, path)
        await synced
      })
      await shop.powerOff()
    })
    expect(kept).toContain(false)
  })
})

describe('a write that is not awaited', () => {
  const write = (path: string): void => fs.write(fs.openSync(path, 'a'), ORDER, () => {})

  it('is lost in a crash in some seeds, beginning with the first', async () => {
    const kept = await keeps({ seeds: 2 }, async (_, shop, path) => {
      await shop.run(() => write(path))
      await shop.crash()
    })
    expect(kept).toEqual([false, true])
  })

  it('is lost in an exit', async () => {
    const kept = await keeps({}, async (sim, shop, path) => {
      await shop.run(() => {
        setTimeout(() => {
          write(path)
          process.exit()
        })
      })
      await sim.sleep(10)
    })
    expect(kept).toEqual([false])
  })
})

it.each(['write', 'appendFile'] as const)('a sync does not cover a %s that is not awaited', async call => {
  const saveAndLosePower = (options: SimulateOptions, first: Parameters<Save>[1]) =>
    keeps(options, async (_sim, shop, path) => {
      await shop.run(async () => {
        const file = await fs.promises.open(path, 'a')
        await first(call === 'write' ? file.write(ORDER) : file.appendFile(ORDER))
        await file.sync()
      })
      await shop.powerOff()
    })
  expect(await saveAndLosePower({ seeds: [1, 5, 9, 13, 17, 21] }, () => {})).not.toContain(true)
  expect(await saveAndLosePower({ seeds: 4 }, step => step)).not.toContain(false)
})

it('a link that became slow does not hide a sync that is not awaited', async () => {
  const kept = await keeps({}, async (sim, shop, path) => {
    const till = await sim.host('till', IDLE)
    await sim.impair(shop, till, { delay: '50ms' })
    await shop.run(async () => {
      const server = http.createServer((_, response) => void SAVES['sync']!(path, () => response.end('ok')))
      await once(server.listen(80), 'listening')
    })
    await till.run(async () => (await fetch('http://shop')).text())
    await shop.powerOff()
  })
  expect(kept).toEqual([false])
})

describe('the default seed, and each fourth after it', () => {
  const seeds = [1, 5, 9, 13, 17, 21]

  it.each(['x', ORDER, ORDER.repeat(1_000)])('loses an append without a sync, case %#', async text => {
    const runs = await simulate({ seeds, record: false }, async sim => {
      const shop = await sim.host('shop', IDLE)
      const path = join(shop.folder, 'orders')
      fs.writeFileSync(path, '')
      await shop.run(() => fs.appendFileSync(path, text))
      await shop.powerOff()
      return fs.readFileSync(path, 'utf8')
    })
    expect(runs.map(({ value }) => value)).toEqual(seeds.map(() => ''))
  })

  it('empties a file that is rewritten in place', async () => {
    const runs = await simulate({ seeds, record: false }, async sim => {
      const shop = await sim.host('shop', IDLE)
      const path = join(shop.folder, 'orders')
      fs.writeFileSync(path, 'old')
      await shop.run(() => fs.writeFileSync(path, ORDER))
      await shop.powerOff()
      return fs.readFileSync(path, 'utf8')
    })
    expect(runs.map(({ value }) => value)).toEqual(seeds.map(() => ''))
  })

  it.each([
    ['the file', false, ''],
    ['the folder', true, 'old'],
  ])('finds a replacement that does not sync %s', async (_, flush, left) => {
    const runs = await simulate({ seeds, record: false }, async sim => {
      const shop = await sim.host('shop', IDLE)
      const path = join(shop.folder, 'orders')
      fs.writeFileSync(path, 'old')
      await shop.run(async () => {
        await fs.promises.writeFile(`${path}.new`, ORDER, { flush })
        await fs.promises.rename(`${path}.new`, path)
      })
      await shop.powerOff()
      return fs.readFileSync(path, 'utf8')
    })
    expect(runs.map(({ value }) => value)).toEqual(seeds.map(() => left))
  })
})
