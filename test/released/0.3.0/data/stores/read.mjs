import '../../../0.2.0/data/read.mjs'
