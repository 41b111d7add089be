# Grüße
port:
Â  interface:eth0
	tls: {{ x }}
