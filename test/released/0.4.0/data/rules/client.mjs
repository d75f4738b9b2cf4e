for (const host of ['shop.example', 'api.example:8080', '198.51.100.1:81', '[2001:db8::1]:82'])
  await fetch(`http://${host}/`)
