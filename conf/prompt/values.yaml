# As qualified, with the stored spelling of the texts that the question mentions.
defaults: [qualified]
linking: values
