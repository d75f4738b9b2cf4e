// The probes that this process is to run, and the file for their outcomes.
import { appendFileSync, readFileSync } from 'node:fs'
import { takeKernelCalls } from './kernel-calls.cjs'

const { titles, output } = JSON.parse(readFileSync(process.env.PROBE_JOB, 'utf8'))

export const TITLES = titles

export function report(title, outcome) {
  appendFileSync(output, `${JSON.stringify({ title, outcome, kernelCalls: takeKernelCalls() })}\n`)
}
