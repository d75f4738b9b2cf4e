// Counts in a file, once a second. Its argument names the way of saving, and it prints each count that it has saved.
import fs from 'node:fs'
import { open, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

const folder = process.env.PUTNEXT_DATA
const file = join(folder, 'state.json')
const next = `${file}.new`

async function syncFolder() {
  const handle = await open(folder)
  await handle.sync()
  await handle.close()
}

const ways = {
  promise: text => writeFile(file, text),
  sync: text => fs.writeFileSync(file, text),
  async 'no sync of the file'(text) {
    await writeFile(next, text)
    await rename(next, file)
    await syncFolder()
  },
  /** The steps of the package write-file-atomic. */
  async 'no sync of the folder'(text) {
    const temporary = `${file}.${process.pid}`
    const fd = await promisify(fs.open)(temporary, 'w')
    await promisify(fs.write)(fd, text, 0, 'utf8')
    await promisify(fs.fsync)(fd)
    await promisify(fs.close)(fd)
    await promisify(fs.rename)(temporary, file)
  },
  async correct(text) {
    await writeFile(next, text, { flush: true })
    await rename(next, file)
    await syncFolder()
  },
}

async function countOn(count) {
  for (;;) {
    await ways[process.argv[2]](JSON.stringify({ count: ++count }))
    console.log(`saved ${count}`)
    await sleep(1_000)
  }
}

const { count } = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : { count: 0 }
console.log(`loaded ${count}`)
countOn(count)
