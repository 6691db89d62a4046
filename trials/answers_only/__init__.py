"""Whether GRPO learns more from answers alone than SFT and hard EM do in the same time, on WikiTableQuestions."""
