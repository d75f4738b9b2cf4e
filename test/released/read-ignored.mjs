// Runs the reader of 0.6.0/data/sweeps or recordings after the changelog's step: its lab has a service that is not simulated.
import { readFileSync, writeFileSync } from 'node:fs'

const lab = readFileSync('lab.yaml', 'utf8')
const isRecorded = lab.includes('expect: [code]')
writeFileSync('lab.yaml', isRecorded ? lab.replace('[code]', '[code, skipped]') : `${lab}expect: [skipped]\n`)
await import(new URL(`0.6.0/data/${isRecorded ? 'recordings' : 'sweeps'}/read.mjs`, import.meta.url).href)
