// The measurements of scripts/time-page. Times end when the browser has painted the frame.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBrowser } from '../browsers.mjs'
import { loadBench } from '../figures/machine.mjs'
import { BUSY_LAB } from './busy-lab.mjs'
import {
  clickEvent,
  clickLive,
  clickNode,
  linkOf,
  STOPWATCH,
  settle,
  stepsOf,
  timeStep,
} from './page-clicks.mjs'

/** @import { Page } from 'puppeteer-core' */

const DIST = `${process.env['INSTALLED_PUTNEXT']}/dist`
const SMALL_LAB = 'docs/examples/labs/leader.yaml'
const EVENTS = 1_000_000
const ROUNDS = 4
/** Longest wait for a page, in ms. */
const OPEN_MS = 120_000
/** A pace that no machine keeps up with. */
const FULL_PACE = 1_000

/** @param {string} path */
const built = path => import(`${DIST}/${path}`)
/** @type {typeof import('../../../src/entry/lab.ts')} */
const { readLab } = await built('lab/index.js')
/** @type {typeof import('../../../src/tools/timeline/timeline.ts')} */
const { Timeline } = await built('timeline/timeline.js')
/** @type {typeof import('../../../src/tools/view/page-node.ts')} */
const { openPage } = await built('view/page-node.js')
/** @type {typeof import('../../../src/tools/view/recording-file.ts')} */
const { RecordingFile } = await built('view/recording-file.js')
/** @type {typeof import('../../../src/tools/view/sim-feed.ts')} */
const { simFeed } = await built('view/sim-feed.js')

const eventCount = Number(process.argv[2] ?? EVENTS)
const directory = mkdtempSync(join(tmpdir(), 'time-page-'))
const [busyLab, recording] = [join(directory, 'busy.yaml'), join(directory, 'busy.jsonl')]
/** Times in ms, by what was timed. @type {Map<string, number[]>} */
const times = new Map()

/** @param {string} name @param {number} ms */
const note = (name, ms) => times.set(name, [...(times.get(name) ?? []), Math.round(ms)])

/**
 * Opens the page of a `putnext view`.
 * @param {Page} page @param {string} target
 * @param {string} reached - an expression that becomes the time at which the page got to its goal
 */
async function timeView(page, target, reached) {
  await page.goto('about:blank')
  const startMs = Date.now()
  const command = spawn(process.execPath, [`${DIST}/cli/main.js`, 'view', target, '--no-open', '--json'], {
    env: { ...process.env, PUTNEXT_STATE_DIR: join(directory, 'state') },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(command, 'exit')
  try {
    const [line] = await once(command.stdout, 'data', { signal: AbortSignal.timeout(OPEN_MS) })
    await page.goto(JSON.parse(line).url)
    const found = await page.waitForFunction(reached, { polling: 100, timeout: OPEN_MS })
    return Number(await found.jsonValue()) - startMs
  } finally {
    command.kill('SIGINT')
    await ended
  }
}

/** The page moves once it has painted events, and then something else. @param {Page} page @param {string} lab */
const timeStart = (page, lab) => timeView(page, lab, 'painted.filter(({ newest }) => newest >= 0)[1]?.ms')

/** @param {Page} page of a lab that runs */
async function timeRunningClicks(page) {
  const name = 'while 10,000 events a second come: a click on'
  for (let round = 0; round < ROUNDS; round++) {
    await clickLive(page)
    await sleep(300)
    await clickNode(round)(page)
    const shown = await page.waitForFunction(
      'painted.find(one => one.hasCard && one.ms > inputMs)?.ms - inputMs',
      { polling: 200 },
    )
    note(`${name} a node`, Number(await shown.jsonValue()))
    await page.keyboard.press('Escape')
    // The lanes hold still under the pointer.
    await page.hover('.lanes')
    await sleep(300)
    note(`${name} an event`, await timeStep(page, clickEvent))
  }
}

/**
 * Runs the lab as `putnext view` does, and records it meanwhile, which saves a second run.
 * @param {Page} page @returns {Promise<number>} the events of the recording
 */
async function timeBusyLab(page) {
  const { outline, controls, origin, run } = simFeed(readLab(busyLab), { pace: FULL_PACE })
  const [timeline, file, stop] = [
    new Timeline(outline),
    new RecordingFile(recording, outline),
    new AbortController(),
  ]
  const served = await openPage({ timeline, controls, origin })
  let recorded = 0
  const ended = run(entries => {
    timeline.add(entries)
    if (recorded >= eventCount) return
    file.take(entries)
    recorded = timeline.extent.last + 1
    if (recorded >= eventCount) controls?.setPace(0)
  }, stop.signal)
  try {
    while (recorded < eventCount) await Promise.race([sleep(200), ended])
    await file.close()
    await page.goto(served.url)
    await page.waitForSelector('.event')
    await settle(page)
    for (let round = 0; round < ROUNDS; round++)
      for (const [name, step] of stepsOf(round)) note(`a click: ${name}`, await timeStep(page, step))
    // Notices of lost pings would move the map under the pointer.
    for (let round = 0; round < ROUNDS; round++) await controls?.happen(`join ${linkOf(round)}`)
    controls?.setPace(1)
    await timeRunningClicks(page)
    return recorded
  } finally {
    stop.abort()
    await Promise.all([ended, served.close()])
  }
}

const bench = await loadBench()
// A user's browser does not report each request to a driver.
const browser = await startBrowser('chrome', { networkEnabled: false })
try {
  writeFileSync(busyLab, BUSY_LAB)
  const page = await browser.newPage()
  await page.setViewport({ width: 1_440, height: 860 })
  await page.evaluateOnNewDocument(STOPWATCH)
  const start = 'from `putnext view` to a page that moves:'
  for (let round = 0; round < 3; round++) note(`${start} 4 nodes`, await timeStart(page, SMALL_LAB))
  for (let round = 0; round < 2; round++) note(`${start} 100 nodes`, await timeStart(page, busyLab))
  const events = await timeBusyLab(page)
  const isWhole = `document.querySelector('.scrubber input')?.max >= ${events - 1} && painted.at(-1)?.newest >= 0 && Date.now()`
  note('from `putnext view` to the whole recording of that lab', await timeView(page, recording, isWhole))
  const rows = [...times].map(([name, ms]) => [
    name,
    ...[ms.length, bench.median(ms), Math.max(...ms)].map(bench.digits),
  ])
  console.log(bench.textTable({ head: ['', 'tries', 'median ms', 'slowest ms'], rows }))
} finally {
  await browser.close()
  rmSync(directory, { recursive: true })
}
