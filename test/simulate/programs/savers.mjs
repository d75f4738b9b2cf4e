// Saves a count in several ways at once, each in its own file. Loading returns the count, or the error's name.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
// Jest depends on this package.
import writeFileAtomic from '../../packages/node_modules/write-file-atomic/lib/index.js'

const folder = process.env.PUTNEXT_DATA
const sumOf = text => createHash('sha256').update(text).digest('hex')
/** Texts have equal lengths, and cross the bounds of sectors. */
const textOf = count => JSON.stringify({ count: 100 + count, padding: 'x'.repeat(300) })
const countIn = text => JSON.parse(text).count - 100
const recordOf = count => `${sumOf(textOf(count))} ${textOf(count)}\n`
const read = file => fs.readFileSync(file, 'latin1')
const loadWhole = file => countIn(read(file))

function sync(path) {
  const fd = fs.openSync(path)
  fs.fsyncSync(fd)
  fs.closeSync(fd)
}

/** Cuts the log before its first bad record. */
function loadLog(file) {
  const records = read(file).match(/[^\n]*\n/g) ?? []
  const bad = records.findIndex(record => record.slice(0, 64) !== sumOf(record.slice(65, -1)))
  const good = bad < 0 ? records : records.slice(0, bad)
  fs.truncateSync(file, good.join('').length)
  return countIn(good.at(-1).slice(65))
}

const replaceBy = write => ({
  async save(file, count) {
    await write(`${file}.new`, textOf(count))
    await fs.promises.rename(`${file}.new`, file)
    sync(folder)
  },
  load: loadWhole,
})

const WAYS = {
  'in place': { save: (file, count) => fs.promises.writeFile(file, textOf(count)), load: loadWhole },
  'trusting log': {
    save: (file, count) => fs.promises.appendFile(file, `${textOf(count)}\n`),
    // Only an intact beginning of a record counts as the mistake, not other damage.
    load(file) {
      const last = read(file).trimEnd().split('\n').at(-1)
      return /^\{[^\0}]*$/.test(last) ? countIn(last) : 0
    },
  },
  flush: replaceBy((file, text) => fs.promises.writeFile(file, text, { flush: true })),
  stream: replaceBy((file, text) => pipeline([text], fs.createWriteStream(file, { flush: true }))),
  'write-file-atomic': {
    save: (file, count) => writeFileAtomic(file, textOf(count)).then(() => sync(folder)),
    load: loadWhole,
  },
  'synced log': {
    save: (file, count) => fs.promises.appendFile(file, recordOf(count), { flush: true }),
    load: loadLog,
  },
  'O_SYNC log': {
    save: (file, count) => fs.promises.appendFile(file, recordOf(count), { flag: 'as' }),
    load: loadLog,
  },
}

export const save = (way, count) => WAYS[way].save(join(folder, way), count)

export async function install(ways) {
  for (const way of ways) {
    await save(way, 0)
    sync(join(folder, way))
  }
  sync(folder)
}

export function load(way) {
  try {
    return WAYS[way].load(join(folder, way))
  } catch (error) {
    return error.name
  }
}
