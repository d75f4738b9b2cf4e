await import('../../../0.7.0/data/profiles/read.mjs')
