/** Name servers and domains that routers advertise on a link, each with its own lifetime: RFC 8106 §5. */
import type { TimedName } from '../wire/router.ts'

/** Maximum names of each kind. When the list is full, the name that expires first is evicted. */
const NAMES_MAX = 8
const SECOND = 1_000_000

export class AdvertisedNames {
  private readonly until = new Map<string, number>()

  update(advertised: readonly TimedName[], now: number): void {
    for (const { name, seconds } of advertised) {
      if (seconds === 0) this.until.delete(name)
      else this.until.set(name, now + seconds * SECOND)
    }
    while (this.until.size > NAMES_MAX) {
      const [first] = [...this.until].reduce((least, each) => (each[1] < least[1] ? each : least))
      this.until.delete(first)
    }
  }

  /** The names that have not expired. */
  at(now: number): string[] {
    return [...this.until].filter(([, until]) => until > now).map(([name]) => name)
  }

  clear(): void {
    this.until.clear()
  }
}
