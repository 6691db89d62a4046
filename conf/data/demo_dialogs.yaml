# Conversations about the demo's databases, made on this machine.
type: demo_dialogs
