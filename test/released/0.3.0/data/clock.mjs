// Moves the calendar of this process and its children. The data was written on a day long ago and is read on that day,
// so its certificates, tickets and leases are valid whenever the tests run.
const realNow = Date.now
Date.now = () => realNow() + Number(process.env.CLOCK_SHIFT_MS ?? 0)

export const WRITING = '2005-01-01T09:00:00Z'
export const READING = '2005-01-01T09:30:00Z'

export function setClock(time) {
  process.env.CLOCK_SHIFT_MS = `${Date.parse(time) - realNow()}`
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --import=${import.meta.url}`
}
